package storage

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"weir/internal/base/clock"
	"weir/internal/protocol/batch"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// Many clients check no CRC, and none can check an offset or a list of aborted transactions. So a read verifies what it
// returns, unless that was appended a moment ago and has hardly left the page cache: readers at the log's end copy nothing.

// freshMs is for how long at most appended bytes are served unverified. They are for at least half of it.
const freshMs = 1000

// appendMark says that the active segment's bytes from a position on were appended at a time or later.
type appendMark struct{ pos, untilMs int64 }

// markAppend brings v.fresh up to date. before is the view that v replaces, nil for the first.
func (l *Log) markAppend(v, before *view) {
	switch {
	case before == nil || before.active() != v.active() || before.activeEnd > v.activeEnd:
		v.fresh = [2]appendMark{}
	case before.activeEnd < v.activeEnd:
		if now := clock.Millis(l.clock.Now()); v.fresh[1].untilMs-now <= freshMs/2 {
			v.fresh = [2]appendMark{v.fresh[1], {before.activeEnd, now + freshMs}}
		}
	}
}

func (l *Log) isFresh(v *view, i int, pos int64) bool {
	if i+1 < len(v.segments) {
		return false
	}
	now := clock.Millis(l.clock.Now())
	return slices.ContainsFunc(v.fresh[:], func(m appendMark) bool { return now < m.untilMs && pos >= m.pos })
}

// verifyRead checks the n bytes that a read from an offset found in segment i, and returns how many of them may be served.
// Damage after the first batch shortens the read; the next one reports it.
func (l *Log) verifyRead(v *view, i int, offset int64, first segment.Position, n int64, walk *batchWalk) (int64, error) {
	if l.isFresh(v, i, first.Pos) {
		return n, walk.scan(v.segments[i], first.Pos, first.Pos+n)
	}
	seg := v.segments[i]
	if first.BaseOffset > offset {
		if err := l.verifySkipped(v, i, offset, first.Pos); err != nil {
			return 0, err
		}
	}
	var txns txnScan
	end, err := l.verifyBatches(v, i, first.Pos, first.Pos+n, func(e segment.Entry) error {
		if e.Pos == first.Pos && (e.LastOffset() != first.LastOffset || int64(e.Len()) != first.Size) {
			return &segment.CorruptError{File: seg.LogPath(), Pos: e.Pos, Reason: "its header has changed since it was written"}
		}
		txns.add(e.Entry, seg)
		if e.Pos+int64(e.Len()) <= first.Pos+n {
			walk.add(e.Entry, e.Pos, int64(e.Len()))
		}
		return nil
	})
	if err != nil {
		if _, damaged := corruptFile(err); !damaged || end == first.Pos {
			return 0, err
		}
		l.suspect(seg.BaseOffset())
		n = end - first.Pos
	}
	if err := l.checkAborted(v, txns.ended); err != nil {
		return 0, err
	}
	if _, old := seg.Unverified(first.Pos, end); old {
		if err := l.findMarkers(v, i, end, &txns); err != nil {
			return 0, err
		}
		seg.MarkVerified(first.Pos, end)
	}
	return n, nil
}

// verifySkipped checks the batch at position end, if there is one, and those that a lookup of an offset skipped on its
// way there. A damaged header looks like a gap that compaction left.
func (l *Log) verifySkipped(v *view, i int, offset, end int64) error {
	from, err := v.segments[i].IndexedBefore(offset)
	for err == nil && from <= end && from < v.end(i) {
		from, err = l.verifyBatches(v, i, from, min(end+1, v.end(i)), func(segment.Entry) error { return nil })
	}
	return err
}

// verifyBatches is segment.Verify for segment i, and also checks leader epochs.
func (l *Log) verifyBatches(v *view, i int, from, to int64, visit func(segment.Entry) error) (int64, error) {
	seg, previousDiffers := v.segments[i], false
	differs := func(offset int64, epoch int32) bool {
		want, known := l.epochs.At(offset)
		return known && epoch != -1 && epoch != want
	}
	return seg.Verify(from, to, v.nextOffset(i), func(e segment.Entry, next segment.Successor) error {
		// Old logs may have runs of epochs out of order, which the epoch file then omits. Damage changes a single batch.
		epoch, last := e.LeaderEpoch(), e.LastOffset()
		wrong := differs(last, epoch)
		if wrong && !previousDiffers && !differs(next.Offset, next.Epoch) {
			before := batch.Batch(e.Entry).BaseOffset() - 1
			if !differs(before, v.epochAt(before)) && !differs(last+1, v.epochAt(last+1)) {
				want, _ := l.epochs.At(last)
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

// txnSpan is a transaction from the first of its batches that was read up to its marker.
type txnSpan struct {
	producer, first, marker int64
	aborted                 bool
	segment                 int64 // base offset of the marker's
}

// txnScan collects the transactions that have records among some batches.
type txnScan struct {
	open  map[int64]int64 // first offset by producer
	ended []txnSpan
}

func (t *txnScan) add(e batch.Entry, seg *segment.Segment) {
	b, ok := e.Batch()
	if !ok || !b.IsTransactional() || b.Count() == 0 {
		return
	}
	switch first, open := t.open[b.ProducerID()]; {
	case b.IsControl() && open:
		if marker, abort := producer.IsMarker(b); marker {
			t.ended = append(t.ended, txnSpan{b.ProducerID(), first, b.LastOffset(), abort, seg.BaseOffset()})
			delete(t.open, b.ProducerID())
		}
	case !b.IsControl() && !open:
		if t.open == nil {
			t.open = map[int64]int64{}
		}
		t.open[b.ProducerID()] = b.LastOffset()
	}
}

// searchedTxns remembers the latest transactions whose marker was searched for, so that reading a long one costs one search.
type searchedTxns struct {
	sync.Mutex
	spans []txnSpan
}

const maxSearchedTxns = 1024

var errAllEnded = errors.New("no transaction is open")

// findMarkers reads on from a position in segment i until the open transactions have ended. Damage ends the search: it is
// no reason to doubt the index, or to refuse the intact records before it.
func (l *Log) findMarkers(v *view, i int, pos int64, t *txnScan) error {
	if len(t.open) == 0 {
		return nil
	}
	c := &l.searched
	c.Lock()
	for _, s := range c.spans {
		if first, ok := t.open[s.producer]; ok && first >= s.first && first < s.marker {
			delete(t.open, s.producer)
		}
	}
	c.Unlock()
	t.ended = nil
	var reached int64 // the offset after the batches that were searched
	for ; i < len(v.segments) && len(t.open) > 0; i, pos = i+1, 0 {
		_, err := l.verifyBatches(v, i, pos, v.end(i), func(e segment.Entry) error {
			if b, ok := e.Batch(); ok && b.IsControl() {
				t.add(e.Entry, v.segments[i])
			}
			if reached = e.LastOffset() + 1; len(t.open) == 0 {
				return errAllEnded
			}
			return nil
		})
		if err == nil {
			err = l.checkEnd(v, i) // a marker that was lost must not be blamed on the index
		}
		if _, damaged := corruptFile(err); damaged {
			l.suspect(v.segments[i].BaseOffset())
			break
		}
		if err != nil && !errors.Is(err, errAllEnded) {
			return err
		}
	}
	found := t.ended
	if err := l.checkAborted(v, found); err != nil {
		return err
	}
	for producer, first := range t.open { // their markers are beyond damage, or this process will write their index entries
		found = append(found, txnSpan{producer: producer, first: first, marker: reached})
	}
	c.Lock()
	defer c.Unlock()
	c.spans = append(c.spans, found...)
	c.spans = slices.Delete(c.spans, 0, max(0, len(c.spans)-maxSearchedTxns))
	return nil
}

// checkAborted checks that the transaction indexes list exactly those of spans that were aborted.
func (l *Log) checkAborted(v *view, spans []txnSpan) error {
	if len(spans) == 0 {
		return nil
	}
	from, upTo := spans[0].first, spans[0].first
	for _, s := range spans {
		from, upTo = min(from, s.first), max(upTo, s.first)
	}
	type indexEntry struct {
		segment.AbortedTxn
		segment int64
	}
	byProducer, lastRead := map[int64][]indexEntry{}, int64(0)
	for _, seg := range v.segments[v.floor(from):] {
		aborted, complete, err := seg.Aborted(from, upTo+1)
		if err != nil {
			return err
		}
		lastRead = seg.BaseOffset()
		for _, a := range aborted {
			byProducer[a.ProducerID] = append(byProducer[a.ProducerID], indexEntry{a, lastRead})
		}
		if complete {
			break
		}
	}
	for _, s := range spans { // one producer's spans are in order, as are its entries
		list := byProducer[s.producer]
		for len(list) > 0 && list[0].LastOffset < s.first {
			list = list[1:]
		}
		byProducer[s.producer] = list
		listed := len(list) > 0 && list[0].FirstOffset <= s.first
		if listed == s.aborted {
			continue
		}
		// An earlier index is to blame if it has ended the search, or has an entry in front of the marker's.
		blamed := min(s.segment, lastRead)
		if listed || len(list) > 0 && list[0].segment < blamed {
			blamed = list[0].segment
		}
		return &segment.CorruptIndexError{
			File:   segment.Path(l.Dir(), blamed, segment.ExtTxnIndex, ""),
			Reason: fmt.Sprintf("it contradicts the marker of producer %d at offset %d", s.producer, s.marker),
		}
	}
	return nil
}

// checkEnd is called before a reader goes on from segment i to the next: that must not skip records that were lost.
func (l *Log) checkEnd(v *view, i int) error {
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

// checkLastBatch detects a damaged base offset in the last batch of a cleanly closed log, which no successor would show.
func (ld *loader) checkLastBatch(s *segment.Segment, end int64) error {
	if !ld.o.HadCleanShutdown || end == ld.o.RecoveryPoint {
		return nil
	}
	p, ok, err := s.Position(end - 1)
	if err != nil || !ok {
		return err
	}
	next, err := s.OffsetAfter(p.Pos)
	if err == nil && next+end-p.BaseOffset == ld.o.RecoveryPoint {
		return &segment.CorruptError{File: s.LogPath(), Pos: p.Pos, Reason: fmt.Sprintf("it has offset %d instead of %d", p.BaseOffset, next)}
	}
	return err
}
