// Package quota computes rate limits for replication and for clients. It is pure: time is an argument, and nothing here is safe for
// concurrent use.
//
//	rate.go       a rate over a sliding window, and the throttle time that brings it back to a limit
//	limits.go     which limit applies to a client, and which clients share it
//	addresses.go  connection rates by IP address
//	ledger.go     the usage of all clients, in bounded memory
//	activity.go   the rate and throttling of each group of clients, for metrics
//	mutations.go  the token bucket for creating and deleting partitions (KIP-599)
package quota

import "math"

// Unlimited is the limit that is none.
const Unlimited = math.MaxInt64

// Rate measures how much was recorded per second. A sample begins with its first value and expires a whole window after its last.
// These details decide the throttle times that clients see, so they are Kafka's.
type Rate struct {
	sampleMs int64
	samples  []sample // a ring with one more than the window has: the oldest may still reach into it
	last     int
}

type sample struct {
	startMs int64
	lastMs  int64
	total   float64
	used    bool
}

// NewRate makes a Rate over a window of n samples of sampleMs each.
func NewRate(n int, sampleMs int64) *Rate {
	return &Rate{sampleMs: max(sampleMs, 1), samples: make([]sample, max(n, 1)+1)}
}

// Record adds v at nowMs.
func (r *Rate) Record(nowMs int64, v float64) {
	s := &r.samples[r.last]
	if !s.used || nowMs-s.startMs >= r.sampleMs {
		if s.used {
			r.last = (r.last + 1) % len(r.samples)
			s = &r.samples[r.last]
		}
		*s = sample{startMs: nowMs, used: true}
	}
	s.total += v
	s.lastMs = nowMs
}

// PerSecond is the rate at nowMs.
func (r *Rate) PerSecond(nowMs int64) float64 {
	total, elapsedMs := r.measure(nowMs)
	return total / (float64(elapsedMs) / 1000)
}

// ThrottleMs returns how much more time must pass for what was recorded, plus extra, to average limit per second.
func (r *Rate) ThrottleMs(nowMs int64, extra, limit float64) int32 {
	total, elapsedMs := r.measure(nowMs)
	return roundMs((total+extra)/limit*1000 - float64(elapsedMs))
}

// measure returns the sum of the window and the time that it is spread over. That time is padded with whole samples to all but one
// of the window's, so that the first values do not look like a burst.
func (r *Rate) measure(nowMs int64) (total float64, elapsedMs int64) {
	n := int64(len(r.samples) - 1)
	oldest := nowMs
	for i := range r.samples {
		if s := &r.samples[i]; s.used && nowMs-s.lastMs < n*r.sampleMs {
			total += s.total
			oldest = min(oldest, s.startMs)
		}
	}
	elapsedMs = nowMs - oldest
	elapsedMs += max(n-1-elapsedMs/r.sampleMs, 0) * r.sampleMs
	return total, max(elapsedMs, 1)
}

// roundMs converts a time to the range of a response's throttle field.
func roundMs(ms float64) int32 {
	if ms > 0 {
		return int32(min(math.Round(ms), math.MaxInt32))
	}
	return 0 // also for NaN
}
