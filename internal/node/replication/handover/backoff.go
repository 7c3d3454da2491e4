package handover

import "weir/internal/common/base/backoff"

const (
	firstWait   Ticks = 4
	longestWait Ticks = 128
	relapse     Ticks = 240
)

// Backoff delays a broker's return. The wait doubles whenever the broker hands over again soon after a return.
type Backoff struct {
	wait     backoff.Delay[Ticks]
	troubled Ticks // when the cause was last seen
}

// Begin records a handover.
func (b *Backoff) Begin(now Ticks) {
	if now-b.troubled > b.wait.Last()+relapse {
		b.wait.Reset()
	}
	b.wait.Next(firstWait, longestWait)
	b.troubled = now
}

// Extend records that the cause persists.
func (b *Backoff) Extend(now Ticks) { b.troubled = now }

// Over reports whether the cause has been absent for long enough.
func (b *Backoff) Over(now Ticks) bool { return now-b.troubled >= b.wait.Last() }
