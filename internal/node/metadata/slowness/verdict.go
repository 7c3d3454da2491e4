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
	// BytesPerSecond is the most that the broker itself has recently written and served.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
}

// IsEmpty reports whether the summary can have no effect on a verdict.
func (t Summary) IsEmpty() bool {
	return len(t.Slow)+len(t.Normal)+len(t.Busy) == 0 && t.BytesPerSecond < heavyBytes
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
