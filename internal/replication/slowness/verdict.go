package slowness

import (
	"maps"
	"slices"
)

const (
	fewestAccusers = 2 // a single one may have a bad link of its own
	timesTraffic   = 2 // a broker that moves so much more than its accusers is busy
)

// Testimony is one broker's opinions. Its heartbeats carry it to the controller, as JSON.
type Testimony struct {
	Slow   []int32 `json:"slow,omitempty"`
	Normal []int32 `json:"normal,omitempty"`
	Busy   []int32 `json:"busy,omitempty"`
	// BytesPerSecond is the most that the broker itself has recently written and served.
	BytesPerSecond int64 `json:"bytes_per_second,omitempty"`
}

// IsEmpty reports whether the testimony can have no effect on a verdict.
func (t Testimony) IsEmpty() bool {
	return len(t.Slow)+len(t.Normal)+len(t.Busy) == 0 && t.BytesPerSecond < heavyBytes
}

// Verdict names a slow broker.
type Verdict struct {
	Broker   int32
	Accusers []int32 // in order
}

// Judge returns the slow brokers in order, given the testimonies by broker.
func Judge(testimonies map[int32]Testimony) []Verdict {
	return slices.DeleteFunc(FindSuspects(testimonies), func(v Verdict) bool { return v.isExcused(testimonies) })
}

// FindSuspects is Judge, but includes the brokers that may merely be busy.
func FindSuspects(testimonies map[int32]Testimony) []Verdict {
	accusers := map[int32][]int32{}
	for _, witness := range slices.Sorted(maps.Keys(testimonies)) {
		for _, id := range testimonies[witness].Slow {
			if id != witness && !slices.Contains(accusers[id], witness) {
				accusers[id] = append(accusers[id], witness)
			}
		}
	}
	var verdicts []Verdict
	for _, id := range slices.Sorted(maps.Keys(accusers)) {
		v := Verdict{Broker: id, Accusers: accusers[id]}
		if v.hasMajority(testimonies) {
			verdicts = append(verdicts, v)
		}
	}
	return verdicts
}

func (v Verdict) hasMajority(testimonies map[int32]Testimony) bool {
	defenders := 0
	for _, t := range testimonies {
		if slices.Contains(t.Normal, v.Broker) {
			defenders++
		}
	}
	return len(v.Accusers) >= fewestAccusers && len(v.Accusers) > defenders
}

// isExcused reports whether the broker has more work than the others. A drain would only move that work.
func (v Verdict) isExcused(testimonies map[int32]Testimony) bool {
	for _, t := range testimonies {
		if slices.Contains(t.Busy, v.Broker) {
			return true
		}
	}
	var rates []int64
	for _, id := range v.Accusers {
		rates = append(rates, testimonies[id].BytesPerSecond)
	}
	slices.Sort(rates)
	own := testimonies[v.Broker].BytesPerSecond
	return own >= heavyBytes && own/timesTraffic >= rates[(len(rates)-1)/2]
}
