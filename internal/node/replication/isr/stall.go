package isr

import (
	"slices"
	"time"
)

// stalledAfter is longer than a slow follower pauses between fetches, and than the controller takes to fence a dead
// one. It is shorter than the default timeouts of producers, so that their first retries find the leader stalled.
const stalledAfter = 5 * time.Second

// IsStalled reports whether commits wait for a follower that has stopped fetching. Only its return, or a change by the
// controller, ends that. An ISR that is too small is no stall, because it refuses writes already.
func (l *Leader) IsStalled(now time.Time) bool {
	hasStopped := func(p *progress) bool {
		isAwaited := l.InMaximalISR(p.id) && l.outOfSync(p.id, now, stalledAfter)
		return isAwaited && now.Sub(p.lastFetch) > stalledAfter
	}
	return l.Enough() && slices.ContainsFunc(l.followers, hasStopped)
}
