package perf

import (
	"maps"
	"slices"
	"time"
)

// Latencies counts how long things took, in whole milliseconds as Apache Kafka's tools do. Memory does not grow with them.
type Latencies struct {
	Count int64
	Sum   int64 // ms
	Max   int64 // ms
	ms    []int64
	late  map[int64]int64 // those behind the end of ms
}

// common is how many milliseconds have a place in the table.
const common = 1 << 12

// Add counts one.
func (l *Latencies) Add(ms int64) {
	ms = max(ms, 0) // a clock may go back
	l.Count++
	l.Sum += ms
	l.Max = max(l.Max, ms)
	if ms >= common {
		if l.late == nil {
			l.late = map[int64]int64{}
		}
		l.late[ms]++
		return
	}
	if l.ms == nil {
		l.ms = make([]int64, common)
	}
	l.ms[ms]++
}

// Mean is the average in milliseconds, not a number without any.
func (l *Latencies) Mean() float64 { return float64(l.Sum) / float64(l.Count) }

// At is the latency that a part of them, 0.99 for example, stays below; 0 without any.
func (l *Latencies) At(part float64) int64 {
	rank := min(int64(part*float64(l.Count)), l.Count-1) // how many come before it
	for ms, n := range l.ms {
		if rank -= n; rank < 0 {
			return int64(ms)
		}
	}
	for _, ms := range slices.Sorted(maps.Keys(l.late)) {
		if rank -= l.late[ms]; rank < 0 {
			return ms
		}
	}
	return 0
}

// Rate is how many a second there are of an amount.
func Rate(amount float64, took time.Duration) float64 {
	if took <= 0 {
		return 0
	}
	return amount / took.Seconds()
}

// MB is the size that the tools print in.
const MB = 1 << 20
