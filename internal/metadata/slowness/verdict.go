package slowness

import (
	"maps"
	"slices"
)

const (
	fewestReporters = 2 // a single one may have a bad link of its own
	timesTraffic    = 2 // a broker that moves so much more than its reporters is busy
)

// Summary is one broker's opinions. Its heartbeats carry it to the controller, as JSON.
type Summary struct {
	Slow   []int32 `json:"slow,omitempty"`
	Normal []int32 `json:"normal,omitempty"`
	Busy   []int32 `json:"busy,omitempty"`
	// Declined has those of Slow that are far slower than they used to be.
	Declined []int32 `json:"declined,omitempty"`
	// BytesPerSecond is the most that the broker itself has recently written and served.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
	// HasHeadroom means that the broker's own traffic is light, or far below the most that it has handled.
	HasHeadroom bool `json:"has_headroom,omitempty"`
}

// Verdict names a slow broker.
type Verdict struct {
	Broker    int32
	Reporters []int32 // in order
}

// FindSlow returns the slow brokers in order, given the summaries by broker.
func FindSlow(summaries map[int32]Summary) []Verdict {
	return slices.DeleteFunc(FindSuspects(summaries), func(v Verdict) bool { return v.isBusy(summaries) })
}

// FindSuspects is FindSlow, but includes the brokers that may merely be busy.
func FindSuspects(summaries map[int32]Summary) []Verdict {
	reporters := map[int32][]int32{}
	for _, reporter := range slices.Sorted(maps.Keys(summaries)) {
		for _, id := range summaries[reporter].Slow {
			// If two find each other slow, the cause is the link between them, such as one between unnamed sites.
			isMutual := slices.Contains(summaries[id].Slow, reporter)
			if !isMutual && !slices.Contains(reporters[id], reporter) {
				reporters[id] = append(reporters[id], reporter)
			}
		}
	}
	var verdicts []Verdict
	for _, id := range slices.Sorted(maps.Keys(reporters)) {
		v := Verdict{Broker: id, Reporters: reporters[id]}
		if v.hasMajority(summaries) {
			verdicts = append(verdicts, v)
		}
	}
	return verdicts
}

// IsSick reports whether a slow broker has a fault. Otherwise it may be a weaker machine, or one at its limit, whose
// drain would cost a copy for good, and would let the producers outrun it.
func (v Verdict) IsSick(summaries map[int32]Summary) bool {
	return summaries[v.Broker].HasHeadroom && 2*v.CountDeclines(summaries) > len(v.Reporters)
}

// CountDeclines returns how many of the reporters have known the broker to be far faster.
func (v Verdict) CountDeclines(summaries map[int32]Summary) (count int) {
	for _, id := range v.Reporters {
		if slices.Contains(summaries[id].Declined, v.Broker) {
			count++
		}
	}
	return count
}

func (v Verdict) hasMajority(summaries map[int32]Summary) bool {
	normal := 0
	for _, t := range summaries {
		if slices.Contains(t.Normal, v.Broker) {
			normal++
		}
	}
	return len(v.Reporters) >= fewestReporters && len(v.Reporters) > normal
}

// isBusy reports whether the broker has more work than the others. A drain would only move that work.
func (v Verdict) isBusy(summaries map[int32]Summary) bool {
	for _, t := range summaries {
		if slices.Contains(t.Busy, v.Broker) {
			return true
		}
	}
	var rates []int64
	for _, id := range v.Reporters {
		rates = append(rates, summaries[id].BytesPerSecond)
	}
	slices.Sort(rates)
	own := summaries[v.Broker].BytesPerSecond
	return own >= heavyBytes && own/timesTraffic >= rates[(len(rates)-1)/2]
}
