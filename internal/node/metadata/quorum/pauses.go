package quorum

import (
	"sync"
	"time"

	"weir/internal/common/base/clock"
)

// maxTimerDelay is how late a timer may fire on a node that runs.
const maxTimerDelay = 100 * time.Millisecond

// pauseDetector tells this node's own pause from the silence of other nodes: only in a pause does its timer fire late.
// Each message postpones the timer, so it never wakes a healthy node.
type pauseDetector struct {
	mu     sync.Mutex
	timer  clock.Timer
	due    time.Time // zero while the timer is not set
	wokeAt time.Time
}

// noteMessage sets the timer for the end of the usual silence.
func (p *pauseDetector) noteMessage(c clock.Clock) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := c.Now()
	p.checkLocked(now)
	p.due = now.Add(maxSilence)
	if p.timer != nil {
		p.timer.Reset(maxSilence)
		return
	}
	p.timer = c.AfterFunc(maxSilence, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.checkLocked(c.Now())
	})
}

// hasJustWoken reports whether a pause ended less than maxSilence ago.
func (p *pauseDetector) hasJustWoken(c clock.Clock) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := c.Now()
	p.checkLocked(now) // after a pause, a request may run before the timer
	return !p.wokeAt.IsZero() && now.Sub(p.wokeAt) < maxSilence
}

func (p *pauseDetector) checkLocked(now time.Time) {
	if p.due.IsZero() || now.Before(p.due) {
		return
	}
	if now.Sub(p.due) > maxTimerDelay {
		p.wokeAt = now
	}
	p.due = time.Time{}
}
