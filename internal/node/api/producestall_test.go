package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// stallRig leads two partitions, whose follower has all records so far.
type stallRig struct {
	*rig
	handler         *Produce
	lacksController bool
}

func newStallRig(t *testing.T) *stallRig {
	r := &stallRig{rig: newRig(t, 2, 1, 2), lacksController: true}
	r.follow(0, 0)
	r.follow(1, 0)
	r.handler = r.newProduce()
	r.handler.CutOff.LacksController = func() bool { return r.lacksController }
	return r
}

func (r *stallRig) connect(library string) *Call {
	call := r.call()
	call.Conn.SetSoftware(network.Software{Name: library})
	return call
}

func (r *stallRig) send(call *Call, acks int16, partitions ...int32) wire.Response {
	return r.handler.Handle(r.Context(), call, produceRequest(acks, partitions...))
}

// sendSequenced writes to partition 0 as an idempotent producer.
func (r *stallRig) sendSequenced(call *Call, producerID int64, sequence int32) wire.Response {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = producerID, 0, sequence
	b := batch.NewBuilder(o)
	b.Append(1000, []byte("k"), []byte("v"), nil)
	req := produceRequest(-1, 0)
	req.Topics[0].Partitions[0].Records = b.Build()
	return r.handler.Handle(r.Context(), call, req)
}

func (r *stallRig) stall() {
	r.append(0)
	time.Sleep(10 * time.Second) // synctest's clock
}

func (r *stallRig) expect(res wire.Response, want error, logEnd int64) {
	r.Helper()
	got, end := r.rows(res)[0].ErrorCode, r.replica(0).Log().LogEnd()
	if got != code(want) || end != logEnd {
		r.Fatalf("got %v with %d records stored, want %v with %d", kerr.ErrorForCode(got), end, want, logEnd)
	}
}

func TestStalledLeaderStoresNoRetry(t *testing.T) {
	for _, library := range []string{"sarama", "apache-kafka-java", "librdkafka", ""} {
		synctest.Test(t, func(t *testing.T) {
			r := newStallRig(t)
			r.stall()
			call := r.connect(library)
			for _, acks := range []int16{1, -1} {
				began := time.Now()
				r.expect(r.send(call, acks, 0), kerr.NotLeaderForPartition, 1)
				if took := time.Since(began); took < produceTimeout(produceRequest(acks, 0)) {
					t.Fatalf("%q is refused after %v", library, took)
				}
			}

			time.AfterFunc(time.Millisecond, func() { r.follow(0, 1) }) // the controller is still away
			held := r.pending(r.send(call, -1, 0))
			r.follow(0, 2)
			r.expect(held.Finish(), nil, 2)
		})
	}
}

func TestHeldWriteIsDroppedWithItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStallRig(t)
		r.stall()
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, func() {
			r.follow(0, 1)
			cancel()
		})
		res := r.handler.Handle(ctx, r.connect("librdkafka"), produceRequest(-1, 0))
		r.expect(res, kerr.NotLeaderForPartition, 1)
	})
}

func TestStalledLeaderRefusesACrowdOfFranzGoAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStallRig(t)
		r.stall()
		for id := range int64(1000) {
			r.expect(r.sendSequenced(r.connect("kgo"), id, 0), kerr.NotLeaderForPartition, 1)
		}
	})
}

func TestStallRefusesNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStallRig(t)
		r.stall()
		call := r.connect("kgo")
		mixed := r.pending(r.send(call, -1, 0, 1))
		r.follow(1, 1)
		<-mixed.Done
		if rows := r.rows(mixed.Finish()); rows[0].ErrorCode == 0 || rows[1].ErrorCode != 0 {
			t.Errorf("the stalled and the healthy partition got %+v", rows)
		}
		if res := r.send(call, 0, 0); res != (wire.NoAnswer{}) || r.replica(0).Log().LogEnd() != 2 {
			t.Errorf("a write with acks=0 got %+v", res)
		}

		r.lacksController = false // it can remove the follower
		waiting := r.pending(r.send(call, -1, 0))
		r.follow(0, 3)
		r.expect(waiting.Finish(), nil, 3)
	})
}

func TestQueuedWritesShareOneTimeoutAtAStalledLeader(t *testing.T) {
	for name, c := range map[string]struct {
		library                             string
		isIdempotent, lacksController, ends bool
	}{
		"franz-go":            {"kgo", true, true, true},
		"without idempotence": {"kgo", false, true, false},
		"with a controller":   {"kgo", true, false, false},
		"with few retries":    {"sarama", true, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newStallRig(t)
			r.lacksController = c.lacksController
			call := r.connect(c.library)
			var queued []wire.Pending
			for sequence := range int32(5) {
				if c.isIdempotent {
					queued = append(queued, r.pending(r.sendSequenced(call, 7, sequence)))
				} else {
					queued = append(queued, r.pending(r.send(call, -1, 0)))
				}
			}
			bystander := r.pending(r.send(r.connect("kgo"), -1, 0))
			time.Sleep(10 * time.Second) // synctest's clock
			r.expect(queued[0].Finish(), kerr.RequestTimedOut, 6)
			for _, p := range queued[1:] {
				if wake.IsClosed(p.Done) != c.ends {
					t.Fatalf("%s: want the end of the next wait to be %t", name, c.ends)
				}
				r.expect(p.Finish(), kerr.RequestTimedOut, 6)
			}
			r.follow(0, 6)
			r.expect(bystander.Finish(), nil, 6)
		})
	}
}
