package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

// jumpingClock can skip time without firing its timers, as a paused process does.
type jumpingClock struct {
	clock.System
	skipped time.Duration
}

func (c *jumpingClock) Now() time.Time { return time.Now().Add(c.skipped) }

func TestOnlyALateTimerMeansAPause(t *testing.T) {
	for name, c := range map[string]struct {
		silence, pause time.Duration
		messageFirst   bool
		want           bool
	}{
		"silence":                      {silence: time.Minute},
		"a pause":                      {pause: time.Minute, want: true},
		"a message that was waiting":   {pause: time.Minute, messageFirst: true, want: true},
		"a busy machine":               {pause: maxSilence + maxTimerDelay},
		"a pause during a long outage": {silence: time.Minute, pause: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var p pauseDetector
				node := &jumpingClock{}
				for range 2 {
					p.noteMessage(node)
					time.Sleep(c.silence)
					synctest.Wait()
					node.skipped += c.pause
					if c.messageFirst {
						p.noteMessage(node)
					}
					if got := p.hasJustWoken(node); got != c.want {
						t.Errorf("has just woken: %t", got)
					}
					time.Sleep(maxSilence)
					synctest.Wait()
					if p.hasJustWoken(node) {
						t.Error("the pause still counts")
					}
				}
			})
		})
	}
}

// wake makes a node's detector find that its timer is long overdue.
func (m *member) wake(t *testing.T) {
	t.Helper()
	p := &m.o.Transport.pauses
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.due.IsZero() {
		t.Errorf("node %d has set no timer", m.id)
	}
	p.due = time.Now().Add(-time.Minute)
}

func TestWokenNodeWaitsForTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNet(t)
		all := w.startAll(3)
		active := leader(t, all...)
		follower := others(all, active)[0]
		time.Sleep(2 * maxSilence)

		follower.wake(t)
		for _, m := range others(all, follower) {
			w.stop(m)
		}
		follower.o.Transport.lastFetched.Store(new(time.Now().Add(-time.Minute)))
		requireContact(t, maxSilence/2, true, follower)
		time.Sleep(maxSilence)
		requireContact(t, maxSilence, false, follower)
		w.stop(follower)
	})
}
