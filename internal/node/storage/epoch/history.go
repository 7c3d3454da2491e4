package epoch

import (
	"math"
	"slices"
	"sort"
)

// Entry says that a leader epoch starts at an offset.
type Entry struct {
	Epoch       int32
	StartOffset int64
}

// History divides the offsets of a log among leader epochs: each entry reaches up to the next, and the last to the log end.
// Epochs and offsets both rise strictly. A History is immutable, so its methods may return parts of it.
type History []Entry

// Build returns the history that results if the epochs begin one after the other.
func Build(entries []Entry) History {
	h := make(History, 0, len(entries))
	for _, e := range entries {
		if kept, isNew := h.place(e); isNew {
			h = append(h[:kept], e)
		}
	}
	return h
}

// Begin returns the history after an epoch has begun. The new entry replaces those that contradict it, as after an unclean
// election. Beginning the last epoch again at a later offset changes nothing, nor does a negative epoch or offset.
func (h History) Begin(e Entry) History {
	if kept, isNew := h.place(e); isNew {
		return append(h[:kept:kept], e)
	}
	return h
}

// place returns how many entries can precede e, and whether e adds anything.
func (h History) place(e Entry) (kept int, isNew bool) {
	last, _ := h.Last()
	continues := e.Epoch == last.Epoch && e.StartOffset >= last.StartOffset
	kept = sort.Search(len(h), func(i int) bool { return h[i].Epoch >= e.Epoch || h[i].StartOffset >= e.StartOffset })
	return kept, e.Epoch >= 0 && e.StartOffset >= 0 && !continues
}

// Below returns the history of the offsets below end.
func (h History) Below(end int64) History {
	return h[:sort.Search(len(h), func(i int) bool { return h[i].StartOffset >= end })]
}

// From returns the history of the offsets from start on.
func (h History) From(start int64) History {
	i := len(h.upTo(start)) - 1
	if i < 0 || h[i].StartOffset == start {
		return h[max(i, 0):]
	}
	return slices.Concat(History{{h[i].Epoch, start}}, h[i+1:])
}

// upTo returns the entries that start at or below an offset.
func (h History) upTo(offset int64) History {
	return h[:sort.Search(len(h), func(i int) bool { return h[i].StartOffset > offset })]
}

// Last returns the newest entry. Without one, both of its fields are -1.
func (h History) Last() (Entry, bool) {
	if len(h) == 0 {
		return Entry{-1, -1}, false
	}
	return h[len(h)-1], true
}

// At returns the epoch to which an offset belongs, or -1.
func (h History) At(offset int64) (int32, bool) {
	e, ok := h.upTo(offset).Last()
	return e.Epoch, ok
}

// Next returns where the first epoch after an offset starts, or math.MaxInt64.
func (h History) Next(offset int64) int64 {
	if i := len(h.upTo(offset)); i < len(h) {
		return h[i].StartOffset
	}
	return math.MaxInt64
}

// End says how far a log can agree with another one whose last record has a given epoch.
type End struct {
	// Epoch is the newest that is not above the given one, and EndOffset is where it ends. Both are -1 if that is unknown.
	Epoch     int32
	EndOffset int64
	// Assumed means that the given epoch is older than the whole history. EndOffset is then only an upper bound, and nothing
	// shows that this log ever had that epoch.
	Assumed bool
}

// Match compares an epoch with the history of a log that ends at logEnd. The end of an epoch above the last is unknown.
func (h History) Match(epoch int32, logEnd int64) End {
	if last, _ := h.Last(); epoch == -1 || len(h) == 0 || epoch > last.Epoch {
		return End{Epoch: -1, EndOffset: -1}
	}
	shared := sort.Search(len(h), func(i int) bool { return h[i].Epoch > epoch })
	end := End{Epoch: epoch, EndOffset: logEnd, Assumed: shared == 0}
	if shared > 0 {
		end.Epoch = h[shared-1].Epoch
	}
	if shared < len(h) {
		end.EndOffset = h[shared].StartOffset
	}
	return end
}
