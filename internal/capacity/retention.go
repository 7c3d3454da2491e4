package capacity

import (
	"math"

	"weir/internal/config"
)

// Retention is what limits a replica's size on a broker's disk.
type Retention struct {
	Bytes, Ms               int64 // negative without a limit
	SegmentBytes, SegmentMs int64
	// DelayMs is how long a segment can stay after it has become due.
	DelayMs int64
}

// FindRetention returns a topic's limits on a broker that checks its retention every checkMs.
func FindRetention(t *config.Topic, checkMs int64) Retention {
	r := Retention{
		Bytes: -1, Ms: -1, SegmentBytes: int64(t.SegmentBytes), SegmentMs: t.SegmentMs,
		DelayMs: addUpTo(checkMs, t.FileDeleteDelayMs),
	}
	switch {
	case !t.CleanupDelete || t.CleanupSuspended:
	case t.RemoteStorage && !t.RemoteCopyDisabled:
		r.Bytes, r.Ms = t.LocalRetentionBytes, t.LocalRetentionMs
	default: // a mirrored topic follows its source, whose retention it has copied
		r.Bytes, r.Ms = t.RetentionBytes, t.RetentionMs
	}
	return r
}

// addUpTo adds two settings that may each be the largest number.
func addUpTo(a, b int64) int64 { return a + min(b, math.MaxInt64-a) }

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
	// Only whole segments are deleted, and only at a check.
	segments := min(float64(r.SegmentBytes)*float64(replicas), during(r.SegmentMs))
	return kept + segments + during(r.DelayMs)
}
