package quorum

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/kraft"
	"weir/internal/node/network/peer/peertest"
)

func catchUpWithin(t *testing.T, m *member, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	return m.CatchUp(ctx)
}

// delayPolls delays the responses to polls after their content is settled, and counts them. Call it before any poll.
func (c slowCluster) delayPolls(m *member, d time.Duration) *atomic.Int32 {
	var polls atomic.Int32
	c.alterPolls(m, func(*kmsg.FetchResponseTopicPartition) {
		polls.Add(1)
		time.Sleep(d)
	})
	return &polls
}

func TestReplacedLeaderDoesNotCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		all := w.startAll(3)
		for _, m := range all {
			defer w.stop(m)
		}
		old := leader(t, all...)
		rest := others(all, old)
		time.Sleep(2 * time.Second)

		w.cutOff.Store(old.id)
		w.Set(old.addr, peertest.Hangs())
		w.HangUpAll()
		time.Sleep(900 * time.Millisecond) // as long as the detector takes
		for _, m := range rest {
			m.ReportSilence(kraft.Silence{Leader: old.Leader(), Silent: true, TimeoutMs: 600})
		}
		mustRegister(t, leader(t, rest...), 5)
		if old.Leader().ID != old.id {
			t.Fatal("the old leader has already resigned")
		}
		for i := range 50 {
			if catchUpWithin(t, old, 100*time.Millisecond) == nil {
				t.Fatalf("call %d has succeeded without the successor's record", i)
			}
		}
	})
}

func TestCatchUpNeedsOnlyTheVotersThatAnElectionNeeds(t *testing.T) {
	for name, c := range map[string]struct {
		voters, stopped int
		succeeds        bool
	}{
		"a sole voter":         {1, 0, true},
		"two voters":           {2, 0, true},
		"one of two stopped":   {2, 1, true},
		"one of three stopped": {3, 1, true},
		"two of three stopped": {3, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newNet(t)
				w.voters = int32(c.voters)
				all := w.startAll(w.voters + 1)
				active := leader(t, all[:c.voters]...)
				time.Sleep(2 * time.Second)
				rest := others(all, active)
				for _, m := range rest[:c.stopped] {
					w.stop(m)
				}
				for _, m := range append(rest[c.stopped:], active) {
					defer w.stop(m)
					if err := catchUpWithin(t, m, 10*time.Millisecond); (err == nil) != c.succeeds {
						t.Errorf("node %d: got %v", m.id, err)
					}
				}
			})
		})
	}
}

func TestCrowdSharesTheRoundsOfASlowController(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		const delay = 800 * time.Millisecond
		polls := c.delayPolls(c.active, delay)
		var crowd sync.WaitGroup
		for i := range 1000 {
			crowd.Go(func() {
				time.Sleep(time.Duration(i) * delay / 1000)
				limit := 2 * delay
				if i%2 == 1 {
					limit = time.Microsecond // it must not end the round of the others
				}
				if err := catchUpWithin(t, c.observer, limit); (err == nil) != (i%2 == 0) {
					t.Errorf("caller %d: got %v", i, err)
				}
			})
		}
		crowd.Wait()
		if polls.Load() != 2 {
			t.Errorf("the controller got %d requests, want 2", polls.Load())
		}
	})
}

func TestCatchUpDoesNotJoinARoundThatBeganEarlier(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		c.delayPolls(c.active, 300*time.Millisecond)
		if catchUpWithin(t, c.observer, 10*time.Millisecond) == nil {
			t.Fatal("the controller is not slow")
		}
		mustRegister(t, c.active, 10)
		mustCatchUpWith(t, c.observer, 10)
	})
}

// Confirm gives up on a slow controller, and closes its connection each time.
func TestCatchUpOutlastsConfirmations(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		c.delayPolls(c.active, 5*confirmTimeout)
		var confirmations sync.WaitGroup
		confirmations.Go(func() {
			for range 20 {
				c.observer.Confirm(t.Context(), confirmTimeout)
			}
		})
		if err := catchUpWithin(t, c.observer, 10*confirmTimeout); err != nil {
			t.Error(err)
		}
		confirmations.Wait()
		time.Sleep(time.Second)
	})
}

func TestRoundsDoNotPileUpAtAVoterThatIsGone(t *testing.T) {
	for name, host := range map[string]peertest.Host{"silent": peertest.Hangs(), "stopped": peertest.Nobody()} {
		t.Run(name, func(t *testing.T) {
			runSlowCluster(t, func(t *testing.T, c slowCluster) {
				c.Set(c.followers[0].addr, host)
				goroutines, dials := runtime.NumGoroutine(), len(c.Dials())
				for range 1000 {
					if err := catchUpWithin(t, c.active, time.Millisecond); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
				}
				goroutines, dials = runtime.NumGoroutine()-goroutines, len(c.Dials())-dials
				if goroutines > 100 || dials > 10 {
					t.Errorf("%d more goroutines, and %d dials", goroutines, dials)
				}
			})
		})
	}
}

func TestNoRequestIsSentForARoundThatHasEnded(t *testing.T) {
	runSlowCluster(t, func(t *testing.T, c slowCluster) {
		polls := c.delayPolls(c.active, 0)
		ended := &round{done: make(chan struct{})}
		close(ended.done)
		for range 50 {
			c.observer.readViewInTurn(t.Context(), c.active.id, c.observer.Leader(), ended)
		}
		if polls.Load() > 0 {
			t.Errorf("the controller got %d requests", polls.Load())
		}
		if err := catchUpWithin(t, c.observer, time.Millisecond); err != nil {
			t.Errorf("the next round: %v", err)
		}
	})
}

func TestNodeThatReachesOnlyTheLeaderCatchesUp(t *testing.T) {
	for name, host := range map[string]peertest.Host{"silent": peertest.Hangs(), "refusing": peertest.Nobody()} {
		t.Run(name, func(t *testing.T) {
			runSlowCluster(t, func(t *testing.T, c slowCluster) {
				for _, m := range c.followers { // their own connections to the leader stay
					c.Set(m.addr, host)
					c.HangUp(m.addr)
				}
				for range 10 {
					if err := catchUpWithin(t, c.observer, time.Second); err != nil {
						t.Fatal(err)
					}
				}
				mustRegister(t, c.active, 10)
				mustCatchUpWith(t, c.observer, 10)
			})
		})
	}
}

func TestLeaderThatCommitsNothingNewConfirmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, all := startSlowCluster(t)
		active, observer := leader(t, all[:3]...), all[3]
		defer w.stop(active)
		defer w.stop(observer)
		time.Sleep(time.Second)
		mustRegister(t, active, 10) // the observer applies it during the call
		for _, m := range others(all[:3], active) {
			w.Unset(m.addr)
			m.tr.Close()
			defer w.stop(m)
			w.HangUp(m.addr)
		}
		if catchUpWithin(t, observer, 10*time.Second) == nil {
			t.Error("the observer has trusted a leader without a majority")
		}
	})
}
