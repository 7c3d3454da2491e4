// Package slowness decides which broker is slow. It is pure: package watchdog measures, and the controller and the
// doctor draw the verdict.
//
//   - observer.go: a leader compares its followers, and forms an opinion of each
//   - verdict.go: a broker is slow if most of the leaders that have an opinion say so
//   - report.go: the evidence, and the likely cause
//
// Every comparison is between brokers at the same time, so a cluster that is slow as a whole has no slow broker.
package slowness

import (
	"cmp"
	"math/bits"
	"slices"
	"time"
)

// The rules for one window, which lasts a second.
const (
	shortestSlowWait = 25 * time.Millisecond
	timesOthers      = 4  // how much longer than the comparable followers a slow one takes
	timesItsDistance = 10 // a large batch takes several round trips

	lightBytes = 1 << 20 // so little traffic explains no wait
	heavyBytes = 4 << 20 // with more than this, a broker may be busy rather than slow
	timesBytes = 4       // followers whose traffic differs more are not comparable
)

// The rules for a series of windows.
const (
	memory          = 6  // windows
	slowThreshold   = 5  // slow ones among them; a hiccup of 2 s touches three
	normalThreshold = 1  // a broker stays slow while there are more
	waitLasts       = 10 // windows for which a follower without writes is a measure for the others
	toForget        = 30 // windows in a row without a comparison
	memoryMask      = 1<<memory - 1

	busyWindows = 2 * memory // a broker must count as busy until the waits that its traffic caused are forgotten
)

// Opinion is what a leader makes of a follower.
type Opinion string

// The opinions.
const (
	Unknown Opinion = "unknown" // there is no traffic, or nothing to compare it with
	Normal  Opinion = "normal"
	Slow    Opinion = "slow"
	Busy    Opinion = "busy" // it copies far more than the others, which explains any wait
)

// Sample is what a leader has seen of another broker in one window.
type Sample struct {
	Broker int32
	Epoch  int64
	Rack   string
	Host   string
	IsNear bool // it is in the leader's rack

	Wait      time.Duration // the mean of all appends
	HasWait   bool
	Bytes     int64         // that it has fetched
	RoundTrip time.Duration // of an empty request; 0 if there was none
}

// history is what an Observer remembers of one broker.
type history struct {
	last     Sample
	distance time.Duration // the shortest wait or round trip ever, which is no sickness; negative: unknown

	lastWait      time.Duration
	lastWaitLasts int // windows

	slow         uint8 // a bit for each of the last comparisons
	idle         int   // windows since the last comparison
	busy         int   // windows for which it still counts as busy
	opinion      Opinion
	wait, others time.Duration // of the last comparison that supported the opinion
}

// Observer forms one leader's opinions. The zero value is ready.
type Observer struct {
	brokers map[int32]*history
}

// Step takes a window's samples, one for each other registered broker, and returns the opinions in the same order.
func (o *Observer) Step(samples []Sample) []Peer {
	known := make(map[int32]*history, len(samples))
	recent := make([]Sample, len(samples))
	for i, s := range samples {
		h := continueHistory(o.brokers[s.Broker], s)
		known[s.Broker] = h
		h.measureDistance(s)
		recent[i] = h.carryOverWait(s)
	}
	peers := make([]Peer, len(samples))
	for i, s := range samples {
		h := known[s.Broker]
		h.compare(s, recent)
		peers[i] = h.describe(s)
	}
	o.brokers = known
	return peers
}

// HasSuspect reports whether any broker has been slow in one of its last comparisons.
func (o *Observer) HasSuspect() bool {
	for _, h := range o.brokers {
		if h.slow != 0 {
			return true
		}
	}
	return false
}

// continueHistory begins again after a restart of the broker. Its distance stays, unless it has moved.
func continueHistory(h *history, s Sample) *history {
	next := &history{last: s, distance: -1, opinion: Unknown}
	switch {
	case h == nil, h.last.Rack != s.Rack, h.last.Host != s.Host:
		return next
	case h.last.Epoch != s.Epoch:
		next.distance = h.distance
		return next
	}
	return h
}

func (h *history) measureDistance(s Sample) {
	if s.RoundTrip > 0 && (h.distance < 0 || s.RoundTrip < h.distance) {
		h.distance = s.RoundTrip
	}
	if s.HasWait && (h.distance < 0 || s.Wait < h.distance) {
		h.distance = s.Wait
	}
}

// carryOverWait gives a sample without a wait the broker's last one, if that is recent. A very slow follower makes
// the producers wait, so that the others get no writes with which it could be compared.
func (h *history) carryOverWait(s Sample) Sample {
	if s.HasWait {
		h.lastWait, h.lastWaitLasts = s.Wait, waitLasts
	} else if h.lastWaitLasts > 0 {
		h.lastWaitLasts--
		s.Wait, s.HasWait = h.lastWait, true
	}
	return s
}

func (h *history) compare(s Sample, all []Sample) {
	h.busy = max(h.busy-1, 0)
	if isBusy(s, all) {
		h.busy = busyWindows
	}
	others, isComparable := findOthersWait(s, all)
	if !isComparable {
		h.idle++
		if h.idle >= toForget {
			h.slow, h.opinion = 0, Unknown
			h.wait, h.others = 0, 0
		}
		return
	}
	h.idle = 0
	h.slow = h.slow << 1 & memoryMask
	isSlow := s.Wait >= max(shortestSlowWait, timesOthers*others, timesItsDistance*h.distance)
	if isSlow {
		h.slow |= 1
	}
	count := bits.OnesCount8(h.slow)
	if count >= slowThreshold {
		h.opinion = Slow
	} else if count <= normalThreshold || h.opinion == Unknown {
		h.opinion = Normal
	}
	if isSlow || h.opinion != Slow {
		h.wait, h.others = s.Wait, others
	}
}

func (h *history) describe(s Sample) Peer {
	p := Peer{Broker: s.Broker, Opinion: h.opinion, WaitMs: toMillis(h.wait), OthersWaitMs: toMillis(h.others)}
	if h.busy > 0 {
		p.Opinion = Busy
	}
	if !s.HasWait && h.opinion != Slow {
		p.WaitMs, p.OthersWaitMs = 0, 0
	} else if h.idle > 0 && s.HasWait {
		p.WaitMs = toMillis(s.Wait)
	}
	return p
}

func isBusy(s Sample, all []Sample) bool {
	hasEqual := slices.ContainsFunc(all, func(other Sample) bool {
		return other.Broker != s.Broker && other.Bytes*timesBytes >= s.Bytes
	})
	return s.Bytes >= heavyBytes && !hasEqual
}

// findOthersWait returns the median wait for the followers that are comparable to one. They have about as much
// to copy, and are in its rack if any is.
func findOthersWait(s Sample, all []Sample) (time.Duration, bool) {
	var anywhere, inRack []Sample
	for _, other := range all {
		hasLessTraffic := s.Bytes >= lightBytes && other.Bytes*timesBytes < s.Bytes
		if other.Broker == s.Broker || !other.HasWait || hasLessTraffic {
			continue
		}
		anywhere = append(anywhere, other)
		if other.Rack == s.Rack {
			inRack = append(inRack, other)
		}
	}
	others := inRack
	if len(others) == 0 {
		others = anywhere
	}
	if !s.HasWait || len(others) == 0 {
		return 0, false
	}
	slices.SortStableFunc(others, func(a, b Sample) int { return cmp.Compare(a.Wait, b.Wait) })
	// Of two in the middle, the upper one may be slow too. The lower one is the measure, unless it may be faster
	// only because it is nearer or has less to copy.
	lower, upper := others[(len(others)-1)/2], others[len(others)/2]
	if (s.IsNear || lower.Rack == s.Rack) && lower.Bytes*timesBytes >= s.Bytes {
		return lower.Wait, true
	}
	return upper.Wait, true
}
