package lease

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/isr"
)

const term = 600 * time.Millisecond

var testPartition = image.PartitionID{Topic: uuid.UUID{15: 9}}

type rig struct {
	*Lease
	t *testing.T

	optedOut, cutOff, failing, noQuorum, noHeartbeats atomic.Bool
	outage                                            atomic.Bool
	delay, polls                                      atomic.Int64
}

// run passes a rig whose lease is in use. The partition has leader epoch 1.
func run(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		d := image.NewDelta(image.New())
		topic := records.TopicRecord{Name: "t", TopicID: testPartition.Topic}
		p := records.PartitionRecord{TopicID: topic.TopicID, Replicas: []int32{1}, ISR: []int32{1}, LeaderEpoch: 1}
		err := errors.Join(d.Replay(records.Versioned{Record: &topic}), d.Replay(records.Versioned{Record: &p}))
		if err != nil {
			t.Fatal(err)
		}
		img := d.Apply(image.Provenance{Offset: 1})
		r := &rig{t: t}
		r.Lease = New(Options{
			Term: term, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
			MayBeFenced: func() bool { return !r.optedOut.Load() },
			MayHandOver: func([]int32) bool { return r.cutOff.Load() },
			Image:       func() *image.Image { return img },
			Heartbeat:   r.sendHeartbeat,
			ProbeOutage: func(context.Context, time.Duration) bool { return r.outage.Load() },
			Confirm:     r.confirm,
		})
		if r.covers() {
			t.Error("the lease is valid before its first renewal")
		}
		go r.Run(t.Context())
		synctest.Wait()
		test(r)
	})
}

func (r *rig) sendHeartbeat(ctx context.Context) error {
	if r.noHeartbeats.Load() {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (r *rig) confirm(ctx context.Context, _ time.Duration) (bool, error) {
	r.polls.Add(1)
	clock.Sleep(ctx, clock.System{}, time.Duration(r.delay.Load()))
	if r.failing.Load() {
		return r.noQuorum.Load(), errors.New("no response")
	}
	return false, nil
}

func (r *rig) covers() bool { return r.Covers(testPartition, isr.Assignment{LeaderEpoch: 1}) }

// expect requires the same result of Covers throughout the next five seconds.
func (r *rig) expect(want bool, when string) {
	r.t.Helper()
	for i := range 500 {
		time.Sleep(10 * time.Millisecond)
		if r.covers() != want {
			r.t.Fatalf("%s: Covers is %t after %d ms", when, !want, 10*i)
		}
	}
}

func TestLeaseLastsThroughBriefFaultsAndSlowLinks(t *testing.T) {
	run(t, func(r *rig) {
		r.failing.Store(true)
		time.AfterFunc(term/2, func() { r.failing.Store(false) })
		r.expect(true, "a brief fault")
		r.delay.Store(int64(term * 2 / 5))
		r.expect(true, "a slow link")
	})
}

func TestExpiredLeaseNeedsAHeartbeat(t *testing.T) {
	run(t, func(r *rig) {
		r.failing.Store(true)
		r.noHeartbeats.Store(true)
		time.Sleep(term)
		r.expect(false, "cut off")
		r.failing.Store(false)
		r.expect(false, "before a heartbeat")
		r.noHeartbeats.Store(false)
		time.Sleep(2 * term)
		r.expect(true, "after a heartbeat")
	})
}

func TestExpiredLeaseSkipsTheHeartbeatOnlyInAnOutage(t *testing.T) {
	for _, outage := range []bool{true, false} {
		run(t, func(r *rig) {
			time.Sleep(2 * idleTimeout)
			r.failing.Store(true)
			r.noQuorum.Store(true)
			r.noHeartbeats.Store(true)
			r.outage.Store(outage)
			r.delay.Store(int64(time.Millisecond)) // or the renewal could end before the call that starts it
			if r.covers() {
				t.Error("the lease of an idle broker has not expired")
			}
			time.Sleep(term / 10)
			if got := r.covers(); got != outage {
				t.Errorf("with outage=%t, Covers is %t before the heartbeat's timeout", outage, got)
			}
			time.Sleep(term)
			r.expect(true, "after the heartbeat's timeout")
		})
	}
}

func TestLateConfirmationGrantsNothing(t *testing.T) {
	run(t, func(r *rig) {
		r.delay.Store(int64(term))
		time.Sleep(term)
		r.expect(false, "responses take a term")
	})
}

func TestLeaseIsNotNeededWhereNoLeaderIsReplaced(t *testing.T) {
	run(t, func(r *rig) {
		r.failing.Store(true)
		r.noHeartbeats.Store(true)
		r.optedOut.Store(true)
		r.expect(true, "without early detection")
		r.optedOut.Store(false)
		r.noQuorum.Store(true)
		r.cutOff.Store(true)
		r.delay.Store(int64(term))
		time.Sleep(3 * term)
		r.expect(true, "without a quorum")
	})
}

func TestLeaseExcludesLeadersThatAreAboutToEnd(t *testing.T) {
	run(t, func(r *rig) {
		if r.Covers(testPartition, isr.Assignment{LeaderEpoch: 0}) {
			t.Error("the lease covers a leader that the image has replaced")
		}
		r.cutOff.Store(true)
		r.expect(false, "before a handover")
	})
}

func TestRenewalsPauseWithoutWrites(t *testing.T) {
	run(t, func(r *rig) {
		time.Sleep(2 * idleTimeout)
		r.polls.Store(0)
		time.Sleep(time.Minute)
		if n := r.polls.Load(); n > 0 {
			t.Errorf("an idle broker polled the quorum %d times", n)
		}
		rechecked := make(chan bool)
		r.Notify(func() { rechecked <- r.covers() })
		r.covers()
		if !<-rechecked {
			t.Error("a write did not renew the lease")
		}
	})
}
