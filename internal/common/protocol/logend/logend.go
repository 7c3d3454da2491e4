// Package logend finds out how far the replicas of a leaderless partition reach, and which of them is the most complete (KIP-966).
// The controller elects by it and weir doctor advises by it, so the two agree. It does no I/O: callers carry a Query's requests.
package logend

// NoEpoch is the epoch of a log that is empty or does not know its leader epochs.
const NoEpoch int32 = -1

// End is where a replica's log ends.
type End struct {
	Epoch  int32 // the last leader epoch in the log
	Offset int64
}

// Covers reports whether the other log would not win against this one.
func (e End) Covers(other End) bool { return Best([]End{e, other}) == 0 }

// Continues reports whether this log is known to hold all of the other one, and more. Only one leader writes in an
// epoch, so of two logs that end in the same epoch, one is the beginning of the other.
func (e End) Continues(other End) bool {
	return e.Offset > other.Offset && (e.Epoch == other.Epoch || other.Offset == 0)
}

// Best returns the index of the most complete log: the highest last epoch, then the highest end offset, then the first.
// A log without epochs may still hold records, so it competes by its end offset alone. Best returns -1 for no logs.
func Best(ends []End) int {
	best := -1
	for i, e := range ends {
		if best < 0 || e.Epoch > ends[best].Epoch || e.Epoch == ends[best].Epoch && e.Offset > ends[best].Offset {
			best = i
		}
	}
	for i, e := range ends {
		if e.Epoch == NoEpoch && e.Offset > ends[best].Offset {
			best = i
		}
	}
	return best
}
