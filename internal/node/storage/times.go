package storage

import (
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// OffsetForTimestamp finds the first record with a timestamp of at least ts
// (ms); false when there is none. Takes no lock.
func (ls *Local) OffsetForTimestamp(ts int64) (TimestampOffset, bool, error) {
	return ls.lookUp(func(v *view) (*TimestampOffset, error) {
		for i, seg := range v.segments {
			largest, err := ls.largestTimestamp(seg)
			if err != nil {
				return nil, err
			}
			if seg.IndexBypassed() || seg.Size() == 0 {
				if err := ls.checkEnd(v, i); err != nil {
					return nil, ls.health.readError(seg, seg.BaseOffset(), err)
				}
			}
			if largest < ts {
				continue
			}
			// The segment's newest record may lie below the log start.
			if found, err := ls.findTimestamp(v, seg, ts, v.logStart); found != nil || err != nil {
				return found, err
			}
		}
		return nil, nil
	})
}

// MaxTimestamp finds the (first) record with the largest timestamp; false when
// no record has one. As in Kafka it may lie below the log start, in a segment
// that DeleteRecords has cut in two. Takes no lock.
func (ls *Local) MaxTimestamp() (TimestampOffset, bool, error) {
	return ls.lookUp(func(v *view) (*TimestampOffset, error) {
		var best *segment.Segment
		largest := batch.NoTimestamp
		for _, seg := range v.segments {
			t, err := seg.LargestTimestamp()
			if err != nil {
				return nil, ls.health.readError(seg, seg.BaseOffset(), err)
			}
			if t.Timestamp > largest {
				best, largest = seg, t.Timestamp
			}
		}
		if best == nil {
			return nil, nil
		}
		return ls.findTimestamp(v, best, largest, best.BaseOffset())
	})
}

// lookUp runs a search, which returns nil if it finds nothing, on the latest view.
func (ls *Local) lookUp(search func(*view) (*TimestampOffset, error)) (TimestampOffset, bool, error) {
	found, err := onView(&ls.view, search)
	if found == nil {
		return TimestampOffset{}, false, err
	}
	return *found, true, err
}

// findTimestamp looks in one segment, from an offset on, as Kafka does; nil when
// nothing is found there.
func (ls *Local) findTimestamp(v *view, seg *segment.Segment, ts, from int64) (*TimestampOffset, error) {
	buf := ls.batches.GetFor("a lookup by time in " + ls.topic)
	defer ls.batches.Put(buf)
	f, found, err := seg.FindTimestamp(ts, from, buf)
	if err != nil {
		return nil, ls.health.readError(seg, seg.BaseOffset(), err)
	}
	if found {
		p, ok, err := seg.Position(f.Offset)
		if err == nil && !ok {
			err = &segment.CorruptError{File: seg.LogPath(), Pos: seg.Size(), Reason: "its offsets are out of order"}
		}
		if i := v.floor(seg.BaseOffset()); err == nil && p.Pos < v.end(i) {
			err = ls.verifySkipped(v, i, f.Offset, p.Pos) // a damaged timestamp hides its batch
		}
		if err != nil {
			return nil, ls.health.readError(seg, seg.BaseOffset(), err)
		}
	}
	if !found || f.Offset >= v.logEnd {
		return nil, nil
	}
	return &TimestampOffset{Timestamp: f.Timestamp, Offset: f.Offset, LeaderEpoch: f.LeaderEpoch}, nil
}

// largestTimestamp is the largest timestamp in a segment or, when its records
// have none, the time of its last change.
func (ls *Local) largestTimestamp(seg *segment.Segment) (int64, error) {
	t, err := seg.LargestTimestamp()
	if err == nil && t.Timestamp < 0 {
		t.Timestamp, err = seg.LastModifiedMs()
	}
	if err != nil {
		return 0, ls.health.readError(seg, seg.BaseOffset(), err)
	}
	return t.Timestamp, nil
}

// Special times of OffsetsBefore.
const (
	latestTime   = -1
	earliestTime = -2
)

// OffsetsBefore answers ListOffsets v0: up to limit offsets, the largest
// first, at which segments last changed before ts (ms) start; -1 starts at the
// log end and -2 at the log start.
func (ls *Local) OffsetsBefore(ts int64, limit int) ([]int64, error) {
	return onView(&ls.view, func(v *view) ([]int64, error) {
		offsets := make([]int64, 0, len(v.segments)+1)
		start := -1
		for i, seg := range v.segments {
			offsets = append(offsets, max(seg.BaseOffset(), v.logStart))
			if ts >= 0 {
				changed, err := seg.LastModifiedMs()
				if err != nil {
					return nil, ls.health.readError(seg, seg.BaseOffset(), err)
				}
				if changed <= ts {
					start = i
				}
			}
		}
		if v.activeEnd > 0 {
			offsets = append(offsets, v.logEnd)
			if ls.clock.Now().UnixMilli() <= ts {
				start = len(offsets) - 1
			}
		}
		switch ts {
		case latestTime:
			start = len(offsets) - 1
		case earliestTime:
			start = 0
		}
		var out []int64
		for i := start; i >= 0 && len(out) < limit; i-- {
			out = append(out, offsets[i])
		}
		return out, nil
	})
}

// LastTimestamp returns the largest timestamp of the last batch, or -1 if it has none or the log is empty.
func (ls *Local) LastTimestamp() (int64, error) {
	return onView(&ls.view, func(v *view) (int64, error) {
		timestamp := int64(-1)
		if v.logStart == v.logEnd {
			return timestamp, nil
		}
		w, err := ls.walkRange(v, v.logEnd-1, v.logEnd, func(e segment.Entry) error {
			timestamp = e.MaxTimestamp()
			return nil
		})
		if err != nil {
			return -1, w.place("read", err)
		}
		return timestamp, nil
	})
}
