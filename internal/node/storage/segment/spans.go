package segment

import (
	"slices"
	"sort"
)

// minSpanGap is the least distance between two spans. It bounds their number. Fewer bytes than this are copied on
// their way to a socket anyway.
const minSpanGap = 32 << 10

// Span is a range of bytes in a log file. It begins with a batch, and excludes position To.
type Span struct{ From, To int64 }

// Spans says roughly where the empty batches of a file are: each lies in a span, but other batches may too.
// The spans are sorted and do not overlap.
type Spans []Span

// Add adds a span, and joins it with those that are near.
func (s *Spans) Add(added Span) {
	all := *s
	first := sort.Search(len(all), func(i int) bool { return added.From-all[i].To < minSpanGap })
	end := first
	for end < len(all) && all[end].From-added.To < minSpanGap {
		added = Span{From: min(added.From, all[end].From), To: max(added.To, all[end].To)}
		end++
	}
	*s = slices.Replace(all, first, end, added)
}

// Clip returns a copy of the parts that lie between two positions. A batch must begin at from.
func (s *Spans) Clip(from, to int64) Spans {
	all := *s
	first := sort.Search(len(all), func(i int) bool { return all[i].To > from })
	var clipped Spans
	for _, span := range all[first:] {
		if span.From >= to {
			break
		}
		clipped = append(clipped, Span{From: max(span.From, from), To: min(span.To, to)})
	}
	return clipped
}
