package tier

import "slices"

// Expiry is what retention asks of a leader.
type Expiry struct {
	// Start is the log start to set. It is never lower than the present one.
	Start int64
	// Roll means that the active segment is all that is left and has expired. It can go once it is closed.
	Roll bool
	// Due is when the next segment expires by its age.
	Due int64
}

// Expire applies retention.ms and retention.bytes to both tiers. Like local retention it keeps the newest segments that
// it takes to reach the size, and everything from the high watermark on.
func (l *Log) Expire(retention Limits, nowMs int64) Expiry {
	e := Expiry{Start: l.startAfterDeletions(), Due: Never}
	if retention.Ms < 0 && retention.Bytes < 0 {
		return e
	}
	pieces := l.pieces()
	var newer int64
	for _, p := range pieces {
		newer += p.Size
	}
	for i, p := range pieces {
		newer -= p.Size
		active := i == len(pieces)-1
		if p.Next > l.HighWatermark || active && p.Size == 0 {
			break
		}
		due := addTime(addTime(max(p.Timestamp, p.ArrivedMs), retention.Ms), 1)
		if nowMs < due && (retention.Bytes < 0 || newer < retention.Bytes) {
			e.Due = due
			break
		}
		if e.Roll = active; !active {
			e.Start = max(e.Start, p.Next)
		}
	}
	return e
}

// pieces returns the log from its start as segments that do not overlap, so that no byte counts twice. Failed copies and
// the segments of other histories are not among them.
func (l *Log) pieces() []Local {
	var pieces []Local
	end, local := l.Start, l.localStart()
	for s := range l.Remote.From(l.Epochs, l.Start) {
		p := Local{Base: max(s.StartOffset, end), Next: min(s.Last+1, local), Size: s.Size}
		p.Timestamp, p.ArrivedMs = s.MaxTimestamp, s.ArrivedMs
		if p.Base >= p.Next {
			break
		}
		if all := s.EndOffset + 1 - s.StartOffset; p.Next-p.Base < all {
			p.Size = int64(float64(s.Size) * float64(p.Next-p.Base) / float64(all))
		}
		pieces, end = append(pieces, p), p.Next
	}
	first := slices.IndexFunc(l.Local, func(s Local) bool { return s.Next > l.Start })
	if first < 0 {
		first = len(l.Local) - 1
	}
	return append(pieces, l.Local[first:]...)
}

// startAfterDeletions returns the log start, raised above missing first offsets if the metadata topic or a follower's log
// start shows that they were deleted. This replica may have missed that, or have had no space to record it. Segments that
// are merely unknown raise nothing.
func (l *Log) startAfterDeletions() int64 {
	if from, to, found := l.Gap(); found && from == l.Start {
		expired := l.Remote.expired
		if _, held := l.Remote.Find(l.Epochs, expired-1); held { // that copy was replaced, and has not expired
			expired = 0
		}
		return max(from, min(to, max(expired, l.HighestStart), l.HighWatermark))
	}
	return l.Start
}

// Garbage returns the remote segments that the log does not need, given a log start that the other replicas have too.
// due is when the next one becomes so by waiting.
//
// A segment of another history stays until it has expired by itself: a replica with that history may be elected again.
// An unfinished copy stays until others hold its records: its leader may finish it at the last moment, and replicas would
// then delete their own.
func (l *Log) Garbage(start, retentionMs, nowMs int64) (garbage []*Segment, due int64) {
	due = Never
	for _, s := range l.Remote.segments {
		last, agreed := s.Epochs[len(s.Epochs)-1], s.Agrees(l.Epochs)
		switch {
		case s.State == DeleteStarted:
			garbage = append(garbage, s)
		case len(l.Epochs) == 0 || last.Epoch > l.LeaderEpoch: // a later leader's, whose offsets may mean other records
		case s.EndOffset < start:
			garbage = append(garbage, s)
		case agreed >= s.StartOffset:
			if s.State == CopyStarted && l.Remote.Covered(l.Epochs, max(s.StartOffset, start)) > agreed {
				garbage = append(garbage, s)
			}
		case addTime(s.RetainedFrom(), retentionMs) < nowMs:
			garbage = append(garbage, s)
		default:
			due = min(due, addTime(addTime(s.RetainedFrom(), retentionMs), 1))
		}
	}
	return garbage, due
}
