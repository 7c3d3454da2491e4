package storage

import (
	"fmt"
	"slices"
	"sync"

	"weir/internal/protocol/batch"
	"weir/internal/storage/segment"
)

// verifyRead checks those bytes of a read that this process has neither written nor checked before. Many clients
// check no CRC, and none can check an offset or a list of aborted transactions.
func (l *Log) verifyRead(v *view, i int, from, to int64) error {
	seg := v.segments[i]
	from, needed := seg.Unverified(from, to)
	if !needed {
		return nil
	}
	var txns txnScan
	latest, _ := l.epochs.Latest()
	previous := int32(-1)
	end, err := seg.Verify(from, to, v.nextOffset(i), func(e segment.Entry, nextEpoch int32) error {
		b, ok := e.Batch()
		if !ok {
			return nil
		}
		// Old logs may have epochs out of order, which the epoch file then omits. Damage changes a single batch.
		epoch := b.LeaderEpoch()
		alone := epoch != previous && epoch != nextEpoch
		previous = epoch
		if alone && (epoch > latest.Epoch || nextEpoch >= 0 && epoch > nextEpoch) {
			want, known := l.epochs.At(b.LastOffset())
			if known && want != epoch && v.epochAt(b.BaseOffset()-1) != epoch && v.epochAt(b.NextOffset()) != epoch {
				reason := fmt.Sprintf("its leader epoch is %d, leader-epoch-checkpoint has %d", epoch, want)
				return &segment.CorruptError{File: seg.LogPath(), Pos: e.Pos, Reason: reason}
			}
		}
		txns.add(b, seg)
		return nil
	})
	if err == nil {
		err = l.findMarkers(v, i, end, &txns)
	}
	if err == nil {
		err = l.checkAborted(v, txns.ended)
	}
	if err == nil {
		seg.MarkVerified(from, end)
	}
	return err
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

func (t *txnScan) add(b batch.Batch, seg *segment.Segment) {
	if !b.IsTransactional() || b.Count() == 0 {
		return
	}
	switch first, open := t.open[b.ProducerID()]; {
	case b.IsControl() && open:
		if pb := producerBatch(b); pb.Marker {
			t.ended = append(t.ended, txnSpan{pb.ProducerID, first, pb.LastOffset, pb.Abort, seg.BaseOffset()})
			delete(t.open, pb.ProducerID)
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

// findMarkers reads on from a position in segment i until the open transactions have ended.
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
	before := len(t.ended)
	for ; i < len(v.segments) && len(t.open) > 0; i, pos = i+1, 0 {
		seg := v.segments[i]
		for e, err := range seg.Batches(pos, v.end(i)) {
			if err != nil {
				return err
			}
			if !e.CheckCRC() {
				return &segment.CorruptError{File: seg.LogPath(), Pos: e.Pos, Reason: "the CRC is wrong"}
			}
			if b, ok := e.Batch(); ok && b.IsControl() {
				t.add(b, seg)
			}
			if pos = e.Pos + int64(e.Len()); len(t.open) == 0 {
				break
			}
		}
		if len(t.open) > 0 { // a marker that was lost must not be blamed on the index
			if pos < v.end(i) {
				return &segment.CorruptError{File: seg.LogPath(), Pos: pos, Reason: "the file ends within it"}
			}
			if err := l.checkEnd(v, i); err != nil {
				return err
			}
		}
	}
	found := t.ended[before:]
	t.ended = t.ended[:before]
	if err := l.checkAborted(v, found); err != nil {
		return err
	}
	for producer, first := range t.open { // this process will write their index entries
		found = append(found, txnSpan{producer: producer, first: first, marker: v.logEnd})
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
	byProducer := map[int64][]segment.AbortedTxn{}
	for _, seg := range v.segments[v.floor(from):] {
		aborted, complete, err := seg.Aborted(from, upTo+1)
		if err != nil {
			return err
		}
		for _, a := range aborted {
			byProducer[a.ProducerID] = append(byProducer[a.ProducerID], a)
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
		if listed {
			s.segment = v.segments[v.floor(list[0].LastOffset)].BaseOffset()
		}
		return &segment.CorruptIndexError{
			File: segment.Path(l.Dir(), s.segment, segment.ExtTxnIndex, ""),
			Reason: fmt.Sprintf("it contradicts the marker of producer %d at offset %d; to rebuild it, remove %s and restart",
				s.producer, s.marker, segment.Name(s.segment, segment.ExtIndex, "")),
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
