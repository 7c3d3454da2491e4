package tier

import (
	"cmp"
	"iter"
	"slices"
	"sort"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

// View holds the remote segments of one partition, in all states but DeleteFinished. It is immutable. The zero value is
// a partition without remote segments.
type View struct {
	segments []*Segment // by start offset, end offset and id
	reach    []int64    // reach[i] is the largest end offset in segments[:i+1]
	expired  int64      // the offset after the last readable segment that has been deleted
}

// NewView returns the view of the given segments, which must not change afterwards.
func NewView(segments ...*Segment) *View {
	v := &View{segments: slices.Clone(segments), reach: make([]int64, len(segments))}
	slices.SortFunc(v.segments, func(a, b *Segment) int {
		if c := cmp.Or(cmp.Compare(a.StartOffset, b.StartOffset), cmp.Compare(a.EndOffset, b.EndOffset)); c != 0 {
			return c
		}
		return a.ID.Compare(b.ID)
	})
	reach := int64(-1)
	for i, s := range v.segments {
		reach = max(reach, s.EndOffset)
		v.reach[i] = reach
	}
	return v
}

// Merge returns the view of the segments of two views.
func (v *View) Merge(other *View) *View {
	merged := NewView(slices.Concat(v.segments, other.segments)...)
	merged.expired = max(v.expired, other.expired)
	return merged
}

// Segments returns all segments by start offset. The caller must not change the slice.
func (v *View) Segments() []*Segment { return v.segments }

// Lookup returns the segment with that start offset and id, or nil.
func (v *View) Lookup(start int64, id uuid.UUID) *Segment {
	first := sort.Search(len(v.segments), func(i int) bool { return v.segments[i].StartOffset >= start })
	for _, s := range v.segments[first:] {
		if s.StartOffset > start {
			break
		}
		if s.ID == id {
			return s
		}
	}
	return nil
}

// Spans yields, by start offset, every readable segment that holds offsets of the log at or after from. They may overlap.
func (v *View) Spans(h epoch.History, from int64) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		first := sort.Search(len(v.reach), func(i int) bool { return v.reach[i] >= from })
		for _, s := range v.segments[first:] {
			if s.State != CopyFinished || s.EndOffset < from {
				continue
			}
			if last := s.Agrees(h); last >= max(from, s.StartOffset) && !yield(Span{s, last}) {
				return
			}
		}
	}
}

// Find returns the segment that holds an offset. Among several it prefers whole ones, and then the one that reaches furthest.
func (v *View) Find(h epoch.History, offset int64) (found Span, ok bool) {
	for s := range v.Spans(h, offset) {
		if s.StartOffset > offset {
			break
		}
		if !ok || s.Whole() && !found.Whole() || s.Whole() == found.Whole() && s.Last > found.Last {
			found, ok = s, true
		}
	}
	return found, ok
}

// Next returns the segment that holds an offset, or else the first one after it.
func (v *View) Next(h epoch.History, offset int64) (Span, bool) {
	for s := range v.Spans(h, offset) {
		return v.Find(h, max(offset, s.StartOffset))
	}
	return Span{}, false
}

// From yields the segments in which to read the log from an offset on, each reaching further than the one before. The
// next may start before the previous has ended, or after a gap.
func (v *View) From(h epoch.History, offset int64) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		for s, ok := v.Next(h, offset); ok && yield(s); {
			s, ok = v.Next(h, s.Last+1)
		}
	}
}

// Highest returns the log's last offset in a readable segment, or -1 (KIP-1005).
func (v *View) Highest(h epoch.History) int64 {
	highest := int64(-1)
	for i := len(v.segments) - 1; i >= 0 && v.reach[i] > highest; i-- {
		if s := v.segments[i]; s.State == CopyFinished {
			if last := s.Agrees(h); last >= s.StartOffset {
				highest = max(highest, last)
			}
		}
	}
	return highest
}

// Covered returns the first offset at or after from that has no remote copy. From the local log start, it is the limit
// of local deletion and the place where uploads continue.
//
// A segment that fits the history only in part counts once a whole one follows it. Until then a leader that has those
// records uploads them again. Afterwards none will, and a follower that waited for it would fill its disk.
func (v *View) Covered(h epoch.History, from int64) int64 {
	if len(h) == 0 || from < h[0].StartOffset {
		return from // nothing shows that a remote segment holds the same records
	}
	end, readable := from, from
	for s := range v.Spans(h, from) {
		if s.StartOffset > readable {
			break
		}
		readable = max(readable, s.Last+1)
		if s.Whole() {
			end = max(end, s.Last+1)
		}
	}
	return end
}
