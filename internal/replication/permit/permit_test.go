package permit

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
	*Permit
	t *testing.T

	cutOff, failing, noQuorum, noHeartbeats, outage atomic.Bool
	delay, heartbeatDelay, polls, voters            atomic.Int64
}

// run passes a rig whose permit is in use. The partition has leader epoch 1.
func run(t *testing.T, test func(*rig)) { runWith(t, true, test) }

func runWith(t *testing.T, mayBeFenced bool, test func(*rig)) {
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
		r.voters.Store(3)
		r.Permit = New(Options{
			Term: term, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler),
			MayBeFenced: mayBeFenced,
			CountVoters: func() int { return int(r.voters.Load()) },
			MayHandOver: func([]int32) bool { return r.cutOff.Load() },
			Image:       func() *image.Image { return img },
			Heartbeat:   r.sendHeartbeat,
			ProbeOutage: func(context.Context, time.Duration) bool { return r.outage.Load() },
			Confirm:     r.confirm,
		})
		if r.covers() && mayBeFenced {
			t.Error("the permit is valid before its first renewal")
		}
		go r.Run(t.Context())
		synctest.Wait()
		test(r)
	})
}

func (r *rig) sendHeartbeat(ctx context.Context) error {
	for r.noHeartbeats.Load() && ctx.Err() == nil { // the broker keeps retrying
		clock.Sleep(ctx, clock.System{}, term/10)
	}
	clock.Sleep(ctx, clock.System{}, time.Duration(r.heartbeatDelay.Load()))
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

func TestPermitLastsThroughBriefFaultsAndSlowLinks(t *testing.T) {
	run(t, func(r *rig) {
		r.failing.Store(true)
		time.AfterFunc(term/2, func() { r.failing.Store(false) })
		r.expect(true, "a brief fault")
		r.delay.Store(int64(term * 2 / 5))
		r.expect(true, "a slow link")
	})
}

func TestExpiredPermitNeedsAHeartbeat(t *testing.T) {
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

func TestExpiredPermitSkipsTheHeartbeatOnlyInAnOutage(t *testing.T) {
	for _, outage := range []bool{true, false} {
		run(t, func(r *rig) {
			time.Sleep(2 * idleTimeout)
			r.failing.Store(true)
			r.noQuorum.Store(true)
			r.noHeartbeats.Store(true)
			r.outage.Store(outage)
			r.delay.Store(int64(time.Millisecond)) // or the renewal could end before the call that starts it
			if r.covers() {
				t.Error("the permit of an idle broker has not expired")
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

func TestPermitIsNotNeededWhereNoLeaderIsReplaced(t *testing.T) {
	runWith(t, false, func(r *rig) {
		r.failing.Store(true)
		r.noHeartbeats.Store(true)
		r.expect(true, "without early detection")
	})
	run(t, func(r *rig) {
		r.failing.Store(true)
		r.noHeartbeats.Store(true)
		r.noQuorum.Store(true)
		r.cutOff.Store(true)
		r.delay.Store(int64(term))
		time.Sleep(3 * term)
		r.expect(true, "without a quorum")
	})
}

func TestPermitExcludesLeadersThatAreAboutToEnd(t *testing.T) {
	run(t, func(r *rig) {
		if r.Covers(testPartition, isr.Assignment{LeaderEpoch: 0}) {
			t.Error("the permit covers a leader that the image has replaced")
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
			t.Error("a write did not renew the permit")
		}
	})
}

func TestPermitReturnsOverLongLinks(t *testing.T) {
	for _, roundTrip := range []time.Duration{250 * time.Millisecond, 400 * time.Millisecond, 440 * time.Millisecond} {
		run(t, func(r *rig) {
			r.failing.Store(true)
			time.Sleep(2 * term)
			r.delay.Store(int64(roundTrip))
			r.heartbeatDelay.Store(int64(4 * roundTrip))
			r.failing.Store(false)
			time.Sleep(10 * term)
			r.expect(true, "a round trip of "+roundTrip.String())
		})
	}
}

func TestSlowQuorumGetsFewPolls(t *testing.T) {
	for delay, limit := range map[time.Duration]int64{0: 51, term * 2 / 3: 101, 2 * term: 20} {
		run(t, func(r *rig) {
			r.delay.Store(int64(delay))
			time.Sleep(5 * term)
			r.polls.Store(0)
			time.Sleep(10 * time.Second)
			if n := r.polls.Load(); n > limit {
				t.Errorf("a quorum that responds after %v got %d polls in 10 s", delay, n)
			}
		})
	}
}

// silence makes the controllers stop responding.
func (r *rig) silence(isSilent bool) {
	r.failing.Store(isSilent)
	r.noHeartbeats.Store(isSilent)
	r.delay.Store(0)
	if isSilent {
		r.delay.Store(int64(term))
	}
}

func TestOnlySmallQuorumsEndTheWait(t *testing.T) {
	for voters, ends := range map[int64]bool{0: false, 1: true, 2: true, 3: false, 5: false} {
		run(t, func(r *rig) {
			r.voters.Store(voters)
			for range 2 { // each outage counts from its own start
				r.silence(true)
				time.Sleep(kafkaSessionTimeout - 5*time.Second - term/3)
				r.expect(false, "within Kafka's session timeout")
				time.Sleep(3 * term)
				for range 10 {
					r.expect(ends, "after Kafka's session timeout")
				}
				r.silence(false)
				time.Sleep(4 * term)
				r.expect(true, "after the outage")
			}
		})
	}
}

func TestOwnPauseIsNoOutage(t *testing.T) {
	run(t, func(r *rig) {
		r.voters.Store(1)
		r.silence(true)
		r.delay.Store(int64(time.Minute)) // the poll's timer does not fire while the process is paused
		time.Sleep(10 * time.Second)
		r.delay.Store(int64(term))
		time.Sleep(50 * time.Second)
		r.expect(false, "after a pause")
	})
}

func TestOverdueResultDoesNotReplaceANewerOne(t *testing.T) {
	l := New(Options{})
	began := time.Now()
	newer := &grant{began: began.Add(time.Millisecond), until: began.Add(term)}
	l.storeGrant(newer)
	l.storeGrant(&grant{began: began, until: began.Add(2 * term), noQuorum: true})
	if l.grant.Load() != newer {
		t.Error("a poll that found no quorum outlasts a later confirmation")
	}
}

func TestOldHeartbeatDoesNotEndAGap(t *testing.T) {
	run(t, func(r *rig) {
		r.failing.Store(true)
		r.noHeartbeats.Store(true)
		time.Sleep(2 * term)
		r.noQuorum.Store(true) // this renews the permit, and leaves a heartbeat under way
		time.Sleep(term + term/6)
		r.noHeartbeats.Store(false)
		r.expect(true, "without a quorum")

		r.noHeartbeats.Store(true)
		r.noQuorum.Store(false)
		r.failing.Store(false)
		r.delay.Store(int64(term))
		time.Sleep(term)
		r.delay.Store(0)
		r.grant.Store(&grant{began: time.Now()})
		r.expect(false, "after a gap")
	})
}

func TestPauseDuringARenewalIsNoOutage(t *testing.T) {
	l := New(Options{Term: term, CountVoters: func() int { return 1 }})
	if l.hasGivenUp(time.Minute) {
		t.Error("the broker acknowledges alone right after a pause")
	}
}

func TestHeartbeatThatIsReadAfterAPauseDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New(Options{Term: term, Clock: clock.System{}, Heartbeat: func(context.Context) error {
			time.Sleep(time.Minute)
			return nil
		}})
		h := l.startHeartbeat(t.Context())
		<-h.done
		if !h.validUntil.IsZero() {
			t.Error("a response that is a minute old counts")
		}
	})
}

func TestRegisteredControllersStandInForUnknownVoters(t *testing.T) {
	for _, c := range []struct{ voters, registered, want int }{{0, 1, 1}, {0, 3, 3}, {1, 3, 1}, {3, 1, 3}} {
		d := image.NewDelta(image.New())
		for id := range int32(c.registered) {
			controller := records.RegisterControllerRecord{ControllerID: id}
			if err := d.Replay(records.Versioned{Record: &controller}); err != nil {
				t.Fatal(err)
			}
		}
		img := d.Apply(image.Provenance{Offset: 1})
		l := New(Options{CountVoters: func() int { return c.voters }, Image: func() *image.Image { return img }})
		if got := l.countVoters(); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
