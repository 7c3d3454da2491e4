package txnruntime

import (
	"cmp"
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/coordinator/txn"
)

// holdEnding commits a transaction whose marker for node 2 stays in flight until r.gate is closed.
func (r *rig) holdEnding(id string) txn.Identity {
	r.Helper()
	r.gate = make(chan struct{})
	next, err := r.c.End(r.ctx, id, r.begun(id), true, 2)
	if err != nil {
		r.Fatal(err)
	}
	synctest.Wait()
	return next
}

// expectAdd checks the result of an Add, and how long it waits on the bubble's clock.
func (r *rig) expectAdd(id string, is txn.Identity, want *kerr.Error, wait time.Duration) {
	r.Helper()
	start := time.Now()
	got := r.c.askOnce(r.ctx, r.c.o.Image(), id, is, both, true, defaultEndingWait)[0]
	if got != want || time.Since(start) != wait {
		r.Errorf("got %v after %v, want %v after %v", got, time.Since(start), want, wait)
	}
}

func TestTheNextTransactionBeginsWithTheLastMarker(t *testing.T) {
	for epochsBehind, want := range []*kerr.Error{nil, kerr.ProducerFenced} {
		inRig(t, func(r *rig) {
			r.lead(1)
			next := r.holdEnding("a")
			next.Epoch -= int16(epochsBehind)
			time.AfterFunc(defaultEndingWait/2, func() { close(r.gate) })
			r.expectAdd("a", next, want, defaultEndingWait/2)
			r.expectAdd("a", next, want, 0)
		})
	}
}

func TestAStuckTransactionIsWaitedForOnce(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		next := r.holdEnding("a")
		defer close(r.gate)
		r.expectAdd("b", r.begun("b"), nil, 0)
		r.expectAdd("a", next, kerr.ConcurrentTransactions, defaultEndingWait)
		r.expectAdd("a", next, kerr.ConcurrentTransactions, 0)
	})
}

func TestTheWaitEndsWhenTheCoordinatorMoves(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		next := r.holdEnding("a")
		defer close(r.gate)
		time.AfterFunc(defaultEndingWait/2, func() { r.c.LeadsNot(r.replica) })
		r.expectAdd("a", next, kerr.NotCoordinator, defaultEndingWait/2)
	})
}

func TestAMarkerDoesNotOvertakeThatOfAnEarlierLoad(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		r.holdEnding("a")
		r.reload()
		synctest.Wait()
		if r.asked != 1 {
			r.Errorf("%d markers are in flight", r.asked)
		}
		close(r.gate)
		synctest.Wait()
		if got := r.status("a"); got != "CompleteCommit" {
			r.Error(got)
		}
	})
}

// remoteCoordinator passes another broker's additions to the rig's coordinator.
type remoteCoordinator struct{ r *rig }

func (remoteCoordinator) Close() {}

func (n remoteCoordinator) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res := kmsg.NewPtrAddPartitionsToTxnResponse()
	for _, q := range req.(*kmsg.AddPartitionsToTxnRequest).Transactions {
		rows := make([]kmsg.AddPartitionsToTxnResponseTransactionTopicPartition, 1)
		var err *kerr.Error
		if q.VerifyOnly {
			var refusals []*kerr.Error
			refusals, err = n.r.c.Verify(ctx, q.TransactionalID, q.ProducerID, q.ProducerEpoch, both[:1])
			err = first(err, cmp.Or(refusals...))
		} else {
			err = n.r.c.Add(ctx, q.TransactionalID, q.ProducerID, q.ProducerEpoch, both[:1], 2)
		}
		if err != nil {
			rows[0].ErrorCode = err.Code
		}
		res.Transactions = append(res.Transactions, kmsg.AddPartitionsToTxnResponseTransaction{
			TransactionalID: q.TransactionalID,
			Topics:          []kmsg.AddPartitionsToTxnResponseTransactionTopic{{Topic: "t", Partitions: rows}},
		})
	}
	return res, nil
}

func TestWaitingProducersLeaveTheConnectionsToOthers(t *testing.T) {
	markerDelays := map[time.Duration]*kerr.Error{
		defaultEndingWait / 2: nil,
		defaultEndingWait * 2: kerr.ConcurrentTransactions,
	}
	for delay, want := range markerDelays {
		inRig(t, func(r *rig) {
			r.lead(1)
			leader := r.startOtherBroker()
			defer leader.Stop()
			add := func(id string, is txn.Identity) *kerr.Error {
				return r.ask(leader, id, is, both[:1], true)[0]
			}
			results := make(chan *kerr.Error, connectionsPerBroker)
			for i := range connectionsPerBroker {
				id := strconv.Itoa(i)
				next := r.holdEnding(id)
				gate := r.gate
				time.AfterFunc(delay, func() { close(gate) })
				go func() { results <- add(id, next) }()
				synctest.Wait()
			}

			start := time.Now()
			err := add("other", r.begun("other"))
			if err != nil || time.Since(start) > maxSharedWait {
				r.Errorf("another producer got %v after %v", err, time.Since(start))
			}
			for range connectionsPerBroker {
				if got := <-results; got != want {
					r.Errorf("with markers that take %v, got %v, want %v", delay, got, want)
				}
			}
		})
	}
}

func TestAWriteWaitsForMarkersAsLongAsConfigured(t *testing.T) {
	const file = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n" +
		"add.partitions.to.txn.retry.backoff.max.ms="
	waits := map[string]time.Duration{
		"0": 0, "30": 30 * time.Millisecond, "100": defaultEndingWait, "1000": time.Second,
	}
	for setting, want := range waits {
		static, _, err := config.Load("test", []byte(file+setting), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, node := range []int32{1, 2} {
			inRig(t, func(r *rig) {
				synctest.Wait()
				r.c.o = r.c.o.WithSettings(static)
				r.lead(1)
				leader := r.c
				if node != r.c.o.NodeID {
					leader = r.startOtherBroker()
					defer leader.Stop()
				}
				next := r.holdEnding("a")
				defer close(r.gate)
				start := time.Now()
				got := r.ask(leader, "a", next, both[:1], true)[0]
				if got != kerr.ConcurrentTransactions || time.Since(start) != want {
					r.Errorf("with %s ms, broker %d got %v after %v", setting, node, got, time.Since(start))
				}
			})
		}
	}
}

func TestAHungPartitionDoesNotBlockItsSubmitter(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		hung := make(chan struct{})
		write := func(*member, view) (result, error) {
			<-hung
			return result{}, nil
		}
		for name, submit := range map[string]func(){
			"Submit":    func() { r.c.rt.Submit(0, "hang", write, func(any, error) {}) },
			"SubmitAll": func() { r.c.rt.SubmitAll("hang", write, write) },
		} {
			returned := false
			go func() {
				submit()
				returned = true
			}()
			synctest.Wait()
			if !returned {
				r.Errorf("%s waits for the partition", name)
			}
			hung <- struct{}{}
			synctest.Wait()
		}
	})
}
