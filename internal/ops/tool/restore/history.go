package restore

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
)

// newestHistory is the value of --history that chooses by the time of the last upload.
const newestHistory = "newest"

// history is one log that a partition's segments can form. There are several if offsets were written twice: after an
// unclean election, a lost disk, a return to a backup, or a restore beside a running cluster.
type history struct {
	last       *candidate      // names it; nil in a partition without segments
	segments   []*tier.Segment // by offset
	start, end int64
	state
}

// findHistories returns histories until every segment is part of one, or lies below its start. The last leader's is first.
func findHistories(ctx context.Context, a *archive.Archive, all []*candidate) (found []history, err error) {
	usable := slices.DeleteFunc(slices.Clone(all), (*candidate).isDamaged)
	if err := findConflicts(ctx, a, usable); err != nil {
		return nil, err
	}
	slices.SortFunc(usable, func(a, b *candidate) int {
		return cmp.Or(cmp.Compare(lastEpoch(b.segment.Epochs), lastEpoch(a.segment.Epochs)),
			cmp.Compare(b.segment.EndOffset, a.segment.EndOffset), a.segment.ID.Compare(b.segment.ID))
	})
	explained := map[*candidate]bool{}
	for _, last := range usable {
		if explained[last] || last.isDamaged() {
			continue
		}
		h := history{last: last, end: last.segment.EndOffset + 1}
		if h.state, err = last.readState(ctx, a); err == nil {
			h.assemble(usable, explained)
			found = append(found, h)
		} else if err := last.noteDamage(err); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// assemble chooses the segments that lead up to the last one, and marks those that need no other history. The last
// segment's epochs begin at the log start, so deleted records stay deleted.
func (h *history) assemble(all []*candidate, explained map[*candidate]bool) {
	logStart := h.epochs[0].StartOffset
	fits := func(c *candidate) bool {
		agreed := c.segment.Agrees(h.epochs)
		return !c.isDamaged() && agreed >= c.segment.StartOffset && agreed < h.end
	}
	var segments []*tier.Segment
	for _, c := range all {
		// A conflicting segment need not fit: one that runs past the end still shows which history c belongs to.
		beaten := slices.ContainsFunc(c.conflicts, func(other *candidate) bool { return h.prefers(other, c) })
		if !fits(c) || beaten && c.segment.EndOffset >= logStart {
			continue
		}
		segments = append(segments, c.segment)
		explained[c] = explained[c] || c.segment.Agrees(h.epochs) == c.segment.EndOffset && !h.isOutlivedBy(c)
	}
	for span := range tier.NewView(segments...).From(h.epochs, logStart) {
		h.segments = append(h.segments, span.Segment)
	}
	h.start = max(logStart, h.segments[0].StartOffset)
}

// isOutlivedBy reports whether h is a restored cluster's history, and its original uploaded c later, below h's log start.
// Records that only the restored cluster has deleted must not be left out in silence.
func (h *history) isOutlivedBy(c *candidate) bool {
	return c.segment.EndOffset < h.epochs[0].StartOffset && lastEpoch(h.epochs)-lastEpoch(c.segment.Epochs) > epochGap/2 && compareUploads(c, h.last) > 0
}

// prefers decides between two segments with the same epochs but other records. A cluster that goes back to a backup
// uploads those offsets again, so the log had the latest upload before its last segment.
func (h *history) prefers(a, b *candidate) bool {
	if a == h.last || b == h.last {
		return a == h.last
	}
	if compareUploads(a, h.last) > 0 || compareUploads(b, h.last) > 0 {
		return compareUploads(a, b) < 0
	}
	return compareUploads(a, b) > 0
}

func compareUploads(a, b *candidate) int {
	return cmp.Or(a.uploaded().Compare(b.uploaded()), cmp.Compare(a.segment.EndOffset, b.segment.EndOffset), a.segment.ID.Compare(b.segment.ID))
}

// findConflicts compares the segments that overlap, which must be sorted by their start offsets.
func findConflicts(ctx context.Context, a *archive.Archive, all []*candidate) error {
	for i, x := range all {
		for _, y := range all[i+1:] {
			if y.segment.StartOffset > x.segment.EndOffset {
				break
			}
			if conflict, err := haveOtherRecords(ctx, a, x, y); err != nil {
				return err
			} else if conflict {
				x.conflicts, y.conflicts = append(x.conflicts, y), append(y.conflicts, x)
			}
		}
	}
	return nil
}

// haveOtherRecords compares the last batch that two segments share according to their leader epochs. x does not start
// after y. Replicas close their segments at different offsets, so the metadata alone cannot tell.
func haveOtherRecords(ctx context.Context, a *archive.Archive, x, y *candidate) (bool, error) {
	s, t := x.segment, y.segment
	offset := min(s.Agrees(t.Epochs), t.EndOffset)
	if offset < t.StartOffset {
		return false, nil
	}
	var checksums []uint32
	for _, c := range []*candidate{x, y} {
		b, err := c.readBatch(ctx, a, offset)
		switch {
		case errors.Is(err, store.ErrArchived):
			return s.StartOffset == t.StartOffset && s.EndOffset == t.EndOffset && (s.Size != t.Size || s.MaxTimestamp != t.MaxTimestamp), nil
		case err != nil || b == nil:
			return false, c.noteDamage(err)
		}
		checksums = append(checksums, b.CRC())
	}
	return checksums[0] != checksums[1], nil
}

// choose applies --history. Without a decision, the plan shows the last leader's history.
func (p *partition) choose(choices []string) {
	named := slices.DeleteFunc(slices.Clone(p.histories), func(h history) bool { return !slices.Contains(choices, h.name()) })
	switch {
	case len(p.histories) == 0:
	case len(named) > 0:
		p.history, p.undecided = named[0], len(named) > 1
	case slices.Contains(choices, newestHistory):
		p.history = slices.MaxFunc(p.histories, func(a, b history) int { return compareUploads(a.last, b.last) })
	default:
		p.history, p.undecided = p.histories[0], len(p.histories) > 1
	}
}

func (h *history) name() string { return h.last.segment.ID.String() }
