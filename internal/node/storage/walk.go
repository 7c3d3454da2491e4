package storage

import (
	"errors"
	"fmt"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// errStop ends a walk after the batch that is being visited. It is no failure.
var errStop = errors.New("the walk has reached its end")

// walk reads a log's batches in order and verifies what a read verifies: CRC, length, offsets, leader epoch and the end of
// each segment. Whatever rewrites a log or derives state from it gets its batches from a walk; txnScan adds the comparison
// of transaction indexes and markers.
//
// A walk passes damage only if that is known to lie below its first offset or the log start.
type walk struct {
	local *Local
	from  int64 // batches that end below it are not visited
	// skipped, if set, is called when the walk has passed damage and goes on at offset next.
	skipped func(next int64)
	// ignoresIndexes makes it accept a segment that ends earlier than its indexes.
	ignoresIndexes bool

	i    int // of seg in the view
	seg  *segment.Segment
	pos  int64 // of the next batch
	next int64 // the offset after the batches below pos

	resumedAt int64 // the position at which the last skip in seg has ended
}

// walkFrom returns a walk that is at or shortly before the batch that holds an offset.
func (ls *Local) walkFrom(v *view, from int64) (*walk, error) {
	w := &walk{local: ls, from: from}
	return w, w.enter(v, v.floor(from))
}

// enter moves the walk to segment i.
func (w *walk) enter(v *view, i int) (err error) {
	w.i, w.seg = i, v.segments[i]
	w.pos, w.next, w.resumedAt = 0, w.seg.BaseOffset(), 0
	if w.from > w.next {
		w.pos, err = w.seg.IndexedBefore(w.from)
	}
	return err
}

// advance visits the batches that end by position to, at least one. After an error the walk is before the batch that
// caused it. The entry is valid only during the call.
func (w *walk) advance(v *view, to int64, visit func(segment.Entry) error) error {
	var visitErr error
	_, err := w.local.verifyBatches(v, w.i, w.pos, to, func(e segment.Entry) error {
		if err := checkFollows(w.seg, e, w.next); err != nil {
			return err
		}
		if e.LastOffset() >= w.from {
			visitErr = visit(e)
		}
		if visitErr == nil || errors.Is(visitErr, errStop) {
			w.pos, w.next = e.Pos+int64(e.Len()), e.LastOffset()+1
		}
		return visitErr
	})
	if err == nil && w.pos == v.end(w.i) && w.i+1 < len(v.segments) && !w.ignoresIndexes {
		if err = w.seg.CheckGap(w.next, v.nextOffset(w.i)); errors.As(err, new(*segment.CorruptIndexError)) {
			err = nil // an unreadable index is no evidence, and its rebuild needs this walk
		}
	}
	if _, damaged := corruptFile(err); damaged && visitErr == nil && w.skipTo(v, max(w.from, v.logStart)) {
		w.resumedAt = w.pos
		if w.skipped != nil {
			w.skipped(w.next)
		}
		return nil
	}
	return err
}

// checkFollows checks that a batch begins at offset next or later. verifyBatches does not know the batch before its first.
func checkFollows(seg *segment.Segment, e segment.Entry, next int64) error {
	if first := e.Entry.HeaderOffset(); first < next {
		return &segment.CorruptError{File: seg.LogPath(), Pos: e.Pos, Reason: fmt.Sprintf("offset %d cannot follow %d", first, next-1)}
	}
	return nil
}

// skipTo moves on to an offset that the walk has not reached, unless the damage in between may hold that offset.
func (w *walk) skipTo(v *view, offset int64) bool {
	if w.next >= offset {
		return false
	}
	if end := v.nextOffset(w.i); end <= offset {
		w.pos, w.next = v.end(w.i), end
		return true
	}
	p, ok, err := w.seg.Position(offset)
	if err != nil || !ok || p.Pos <= w.pos {
		return false // the walk's own error stands
	}
	if p.BaseOffset > offset && w.local.verifySkipped(v, w.i, offset, p.Pos-1) != nil {
		return false
	}
	w.pos, w.next = p.Pos, min(p.BaseOffset, offset)
	return true
}

// finishSegment visits the rest of the segment. It returns errStop if visit does.
func (w *walk) finishSegment(v *view, visit func(segment.Entry) error) error {
	for {
		if err := w.advance(v, v.end(w.i), visit); err != nil || w.pos >= v.end(w.i) {
			return err
		}
	}
}

// until visits the batches that end below offset end, in this and the following segments, or until visit returns errStop.
func (w *walk) until(v *view, end int64, visit func(segment.Entry) error) error {
	for max(w.next, w.from) < end {
		err := w.finishSegment(v, func(e segment.Entry) error {
			if e.LastOffset() >= end {
				return errStop
			}
			if err := visit(e); err != nil || e.LastOffset()+1 < end {
				return err
			}
			return errStop // damage in the next batch is not this walk's concern
		})
		if errors.Is(err, errStop) || err == nil && w.i+1 == len(v.segments) {
			return nil
		}
		if err == nil {
			err = w.enter(v, w.i+1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// walkRange visits the batches whose last offset is in [from, end). The walk that it returns shows where an error occurred.
func (ls *Local) walkRange(v *view, from, end int64, visit func(segment.Entry) error) (*walk, error) {
	w, err := ls.walkFrom(v, from)
	if err != nil {
		return w, err
	}
	return w, w.until(v, end, visit)
}

// offset returns the first offset that the walk has yet to visit.
func (w *walk) offset() int64 { return max(w.next, w.from) }

// place returns an error of the walk as the log's methods do, and makes a damaged file a suspect.
func (w *walk) place(op string, err error) error {
	return w.local.health.segmentError(w.local.dir.Path(), op, w.seg, w.offset(), err)
}

// findTruncation returns how many bytes of its segment stay when the log is truncated at offset end. Damage after that place is cut off
// with the rest. Damage that hides the place is a *CorruptError: a wrong cut would leave a hole or a stray batch.
func (ls *Local) findTruncation(log view, end int64) (int64, error) {
	nothingStays := end <= max(log.logStart, log.segments[log.floor(end)].BaseOffset()) // of this segment, for readers
	log.logStart = min(log.logStart, end)
	cut := int64(-1)
	w, err := ls.walkFrom(&log, end)
	if err == nil {
		err = w.finishSegment(&log, func(e segment.Entry) error {
			cut = e.Pos
			return errStop
		})
	}
	_, damaged := errors.AsType[*segment.CorruptError](err)
	switch {
	case cut >= 0:
		return cut, nil
	case err == nil, damaged && (nothingStays || w.next >= end && w.pos > w.resumedAt):
		return w.pos, nil
	}
	return 0, w.place("truncate", err)
}

// verifySkipped checks the batch at position end, if there is one, and those that a lookup of an offset skipped on its
// way there. A damaged header looks like a gap that compaction left.
func (ls *Local) verifySkipped(v *view, i int, offset, end int64) error {
	from, err := v.segments[i].IndexedBefore(offset)
	for err == nil && from <= end && from < v.end(i) {
		from, err = ls.verifyBatches(v, i, from, min(end+1, v.end(i)), func(segment.Entry) error { return nil })
	}
	return err
}

// verifyBatches is segment.Verify for segment i, and also checks leader epochs.
func (ls *Local) verifyBatches(v *view, i int, from, to int64, visit func(segment.Entry) error) (int64, error) {
	seg, previousDiffers := v.segments[i], false
	differs := func(offset int64, epoch int32) bool {
		want, known := ls.epochs.History().At(offset)
		return known && epoch != -1 && epoch != want
	}
	return seg.Verify(from, to, v.nextOffset(i), func(e segment.Entry, next segment.Successor) error {
		// Old logs may have runs of epochs out of order, which the epoch file then omits. Damage changes a single batch.
		epoch, last := e.LeaderEpoch(), e.LastOffset()
		wrong := differs(last, epoch)
		if wrong && !previousDiffers && !differs(next.Offset, next.Epoch) {
			before := batch.Batch(e.Entry).BaseOffset() - 1
			if !differs(before, v.epochAt(before)) && !differs(last+1, v.epochAt(last+1)) {
				want, _ := ls.epochs.History().At(last)
				reason := fmt.Sprintf("its leader epoch is %d, leader-epoch-checkpoint has %d", epoch, want)
				return &segment.CorruptError{File: seg.LogPath(), Pos: e.Pos, Reason: reason}
			}
		}
		previousDiffers = wrong
		return visit(e)
	})
}

// nextOffset returns the offset at which segment i must have ended.
func (v *view) nextOffset(i int) int64 {
	if i+1 < len(v.segments) {
		return v.segments[i+1].BaseOffset()
	}
	return v.logEnd
}

// checkEnd is called before a reader goes on from segment i to the next: that must not skip records that were lost.
func (ls *Local) checkEnd(v *view, i int) error {
	if i+1 == len(v.segments) {
		return nil
	}
	seg := v.segments[i]
	next, err := seg.OffsetAfter(seg.Size())
	if err != nil {
		return err
	}
	return seg.CheckGap(next, v.nextOffset(i))
}
