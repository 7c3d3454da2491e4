package txnruntime

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/txn"
	"weir/internal/node/storage/checkpoint"
)

func TestOnlyTheCurrentCoordinatorRefusesACommit(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("id")
		later := txn.Identity{ProducerID: is.ProducerID, Epoch: is.Epoch + 5}
		commit := func(id string, as txn.Identity, want *kerr.Error) {
			r.Helper()
			if _, got := r.c.End(r.ctx, id, as, true, 2); got != want {
				r.Errorf("got %v, want %v", got, want)
			}
		}
		commit("id", later, kerr.ProducerFenced)

		r.c.o.CatchUpForClient = func(context.Context) error { return context.DeadlineExceeded }
		commit("id", later, kerr.CoordinatorNotAvailable)
		commit("other", r.begun("other"), nil) // a valid commit needs no controller

		r.c.o.CatchUpForClient = func(context.Context) error {
			r.c.LeadsNot(r.replica)
			return nil
		}
		commit("id", later, kerr.NotCoordinator)
	})
}

func TestOnlyTheCurrentCoordinatorRefusesAWrite(t *testing.T) {
	other := []checkpoint.TopicPartition{{Topic: "other"}}
	for _, c := range []struct {
		name        string
		add         bool
		ahead       txn.Identity // added to what the coordinator knows
		want        *kerr.Error
		needsLeader bool
	}{
		{"unknown partition", false, txn.Identity{}, kerr.TransactionAbortable, true},
		{"newer epoch", false, txn.Identity{Epoch: 1}, kerr.ProducerFenced, true},
		{"newer epoch adds", true, txn.Identity{Epoch: 1}, kerr.ProducerFenced, true},
		{"newer id", false, txn.Identity{ProducerID: 1}, kerr.InvalidProducerIDMapping, true},
		{"newer id adds", true, txn.Identity{ProducerID: 1}, kerr.InvalidProducerIDMapping, true},
		{"older epoch", false, txn.Identity{Epoch: -1}, kerr.ProducerFenced, false},
		{"older epoch adds", true, txn.Identity{Epoch: -1}, kerr.ProducerFenced, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.lead(1)
				is := r.begun("id")
				write := func(want *kerr.Error) {
					r.Helper()
					as := txn.Identity{ProducerID: is.ProducerID + c.ahead.ProducerID, Epoch: is.Epoch + c.ahead.Epoch}
					rows := r.ask(r.c, "id", as, other, c.add)
					if rows[0] != want {
						r.Errorf("got %v, want %v", rows[0], want)
					}
				}
				write(c.want)

				r.c.o.CatchUpForClient = func(context.Context) error { return context.DeadlineExceeded }
				if !c.needsLeader {
					write(c.want)
					return
				}
				write(kerr.CoordinatorNotAvailable)

				r.c.o.CatchUpForClient = func(context.Context) error {
					r.c.LeadsNot(r.replica)
					r.imageEpoch++
					r.setImage(1, 2)
					return nil
				}
				write(kerr.NotCoordinator)
			})
		})
	}
}

func TestValidWriteNeedsNoController(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is := r.begun("id")
		r.c.o.CatchUpForClient = func(context.Context) error { return context.DeadlineExceeded }
		other := []checkpoint.TopicPartition{{Topic: "other"}}
		for _, add := range []bool{true, false} {
			if rows := r.ask(r.c, "id", is, other, add); rows[0] != nil {
				r.Errorf("with add=%v, got %v", add, rows[0])
			}
		}
	})
}

func TestOnlyTheCurrentCoordinatorFencesAnUnknownProducer(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is, err := r.init("id", txn.NoIdentity())
		if err != nil {
			r.Fatal(err)
		}
		r.c.o.CatchUpForClient = func(context.Context) error { return context.DeadlineExceeded }
		for as, want := range map[txn.Identity]*kerr.Error{
			{ProducerID: is.ProducerID, Epoch: is.Epoch + 5}: kerr.CoordinatorNotAvailable,
			{ProducerID: is.ProducerID + 1, Epoch: is.Epoch}: kerr.CoordinatorNotAvailable,
		} {
			if _, got := r.init("id", as); got != want {
				r.Errorf("init as %v: got %v, want %v", as, got, want)
			}
			if _, got := r.c.End(r.ctx, "id", as, false, 2); got != want {
				r.Errorf("abort as %v: got %v, want %v", as, got, want)
			}
		}
	})
}

func TestOnlyTheCurrentCoordinatorSaysThatNothingIsOpen(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		is, err := r.init("id", txn.NoIdentity())
		if err != nil {
			r.Fatal(err)
		}
		if _, got := r.c.End(r.ctx, "id", is, true, 2); got != kerr.InvalidTxnState {
			r.Errorf("got %v", got)
		}
		r.c.o.CatchUpForClient = func(context.Context) error { return context.DeadlineExceeded }
		if _, got := r.c.End(r.ctx, "id", is, true, 2); got != kerr.CoordinatorNotAvailable {
			r.Errorf("without a controller, got %v", got)
		}
	})
}

func TestProducerGetsItsRefusalFromASlowController(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		r.c.o.CatchUpForClient = func(context.Context) error {
			time.Sleep(500 * time.Millisecond) // synctest's clock
			return nil
		}
		other := []checkpoint.TopicPartition{{Topic: "other"}}
		if got := r.ask(r.c, "id", stranger, other, false)[0]; got != kerr.InvalidProducerIDMapping {
			r.Errorf("through a broker, got %v", got)
		}
		if got := r.c.Add(r.ctx, "id", 7, 0, other, 0); got != kerr.InvalidProducerIDMapping {
			r.Errorf("from a client, got %v", got)
		}
	})
}

// startOtherBroker returns a broker that asks the rig's coordinator. The caller stops it.
func (r *rig) startOtherBroker() *Coordinator {
	o := r.c.o
	o.NodeID = 2
	o.Connect = func(int32, string) Node { return remoteCoordinator{r} }
	return New(o)
}

func TestRefusedProducersAndASlowControllerDelayNoOtherProducer(t *testing.T) {
	const delay = 800 * time.Millisecond
	for _, add := range []bool{false, true} {
		inRig(t, func(r *rig) {
			r.lead(1)
			healthy := r.begun("healthy")
			r.c.o.CatchUpForClient = func(context.Context) error {
				time.Sleep(delay) // synctest's clock
				return nil
			}
			leader := r.startOtherBroker()
			defer leader.Stop()
			began := time.Now()
			var crowd sync.WaitGroup
			defer crowd.Wait()
			for i := range 50 {
				crowd.Go(func() {
					got := r.ask(leader, strconv.Itoa(i), stranger, both[:1], add)[0]
					if waited := time.Since(began); got != kerr.InvalidProducerIDMapping || waited != delay {
						r.Errorf("with add=%v, a refused producer got %v after %v", add, got, waited)
					}
				})
				synctest.Wait()
			}
			if got := r.ask(leader, "healthy", healthy, both[:1], add)[0]; got != nil || time.Since(began) > 0 {
				r.Errorf("with add=%v, the healthy producer got %v after %v", add, got, time.Since(began))
			}
		})
	}
}

func TestBrokerPassesOnNoRefusalOfAReplacedCoordinator(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		leader := r.startOtherBroker()
		defer leader.Stop()
		synctest.Wait()
		leader.o.CatchUpForClient = func(context.Context) error {
			r.coordinatorID = -1
			r.imageEpoch++
			r.setImage(1, 2)
			return nil
		}
		if got := r.ask(leader, "id", stranger, both[:1], true)[0]; got != kerr.CoordinatorNotAvailable {
			r.Errorf("got %v", got)
		}
	})
}
