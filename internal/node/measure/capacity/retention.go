package capacity

import "math"

// Retention is what limits a replica's size on a broker's disk.
type Retention struct {
	Bytes, Ms               int64 // negative without a limit
	SegmentBytes, SegmentMs int64
	// A segment that is due stays until the next check, and then for the delay of its deletion.
	CheckMs, DeleteDelayMs int64
}

// Ceiling returns the largest size of so many replicas that together receive a steady rate, in bytes per second.
// It is infinite if retention does not limit them.
func (r Retention) Ceiling(rate float64, replicas int) float64 {
	during := func(ms int64) float64 { return rate * float64(ms) / 1000 }
	kept := math.Inf(1)
	if r.Bytes >= 0 {
		kept = float64(r.Bytes) * float64(replicas)
	}
	if r.Ms >= 0 {
		kept = min(kept, during(r.Ms))
	}
	// Only whole segments are deleted.
	segments := min(float64(r.SegmentBytes)*float64(replicas), during(r.SegmentMs))
	return kept + segments + during(r.CheckMs) + during(r.DeleteDelayMs)
}
