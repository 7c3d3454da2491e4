package tier

import (
	"math"

	"weir/internal/node/storage/epoch"
)

// Never is the time of what will not become due by waiting.
const Never int64 = math.MaxInt64

// Local is a segment on the leader's disk.
type Local struct {
	// Next is the base offset of the following segment, or the log end.
	Base, Next int64
	Size       int64
	// Retention counts from the later of the largest timestamp and the arrival of the last record.
	Timestamp, ArrivedMs int64
}

// Log is a leader's replica at one moment, together with its remote segments.
type Log struct {
	Start, LastStable, HighWatermark int64
	LeaderEpoch                      int32
	Epochs                           epoch.History
	// HighestStart is the highest log start of an in-sync replica.
	HighestStart int64
	// Local ends with the active segment, so it is never empty.
	Local  []Local
	Remote *View
}

// Limits is a time in milliseconds and a size. A negative value is no limit.
type Limits struct{ Ms, Bytes int64 }

// localStart returns the first offset that is read from the disk.
func (l *Log) localStart() int64 { return max(l.Start, l.Local[0].Base) }

// Uncopied returns the local segments from the first one that has no remote copy. The last is the active one.
func (l *Log) Uncopied() []Local {
	covered, rest := l.Remote.Covered(l.Epochs, l.localStart()), l.Local
	for len(rest) > 1 && rest[0].Next <= covered {
		rest = rest[1:]
	}
	return rest
}

// Copyable returns the segments to copy now, oldest first: those that are closed, hold only decided transactions and have
// reached one of the limits of lag (KIP-1241). due is when the next one reaches it by waiting.
func (l *Log) Copyable(lag Limits, nowMs int64) (ready []Local, due int64) {
	rest := l.Uncopied()
	var newer int64
	for _, s := range rest {
		newer += s.Size
	}
	for i, s := range rest[:len(rest)-1] {
		newer -= s.Size
		if s.Next > l.LastStable {
			return rest[:i], Never
		}
		// A timestamp in the future must not keep a segment out of the store.
		aged := lag.Ms >= 0 && (nowMs-s.Timestamp >= lag.Ms || s.Timestamp > nowMs)
		if !aged && (lag.Bytes < 0 && lag.Ms >= 0 || newer < lag.Bytes) {
			return rest[:i], addTime(s.Timestamp, lag.Ms)
		}
	}
	return rest[:len(rest)-1], Never
}

// Gap returns the first range of the log, end exclusive, that is in neither tier.
func (l *Log) Gap() (from, to int64, found bool) {
	from, to = l.Start, l.localStart()
	for s := range l.Remote.Spans(l.Epochs, l.Start) {
		if from >= to {
			break
		}
		if s.StartOffset > from {
			return from, min(to, s.StartOffset), true
		}
		from = max(from, s.Last+1)
	}
	return from, to, from < to
}

// addTime returns Never for a negative span, and for a sum that overflows.
func addTime(t, span int64) int64 {
	if span < 0 || t > Never-span {
		return Never
	}
	return t + span
}
