package storage

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// The markers decide which transactions were aborted. A transaction index only repeats that, without a checksum, so its
// entries are compared with the markers before they are used. A segment notices by itself if an entry changes later.

// txnSpan is a transaction from the first of its batches that was read up to its marker.
type txnSpan struct {
	producer int64
	first    int64 // noData if only the marker was read
	marker   int64 // for an unfinished one, the offset up to which there is none
	outcome  outcome
	segment  int64 // base offset of the marker's
}

const noData = -1

type outcome uint8

const (
	unfinished outcome = iota
	committed
	aborted
)

// indexEntry is an entry of the transaction index of the segment with a base offset.
type indexEntry struct {
	segment.AbortedTxn
	segment int64
}

// txnScan follows the transactions in consecutive batches.
type txnScan struct {
	from, next int64           // ended has every marker in [from, next), and may have later ones
	open       map[int64]int64 // first offset by producer
	ended      []txnSpan       // in order
	stable     indexEntry      // of the entries below from, the one with the highest stable offset
	deleted    int64           // batches below it open no transaction, because it may have ended without a marker
}

// add takes the next batch.
func (t *txnScan) add(e batch.Entry, seg *segment.Segment) {
	t.next = e.LastOffset() + 1
	b, ok := e.Batch()
	if !ok || !b.IsTransactional() {
		return
	}
	if b.IsControl() {
		t.addMarker(b, seg)
	} else if _, open := t.open[b.ProducerID()]; !open && t.next > t.deleted {
		if t.open == nil {
			t.open = map[int64]int64{}
		}
		t.open[b.ProducerID()] = b.BaseOffset()
	}
}

func (t *txnScan) addMarker(b batch.Batch, seg *segment.Segment) {
	marker, abort := producer.IsMarker(b)
	if !marker {
		return
	}
	s := txnSpan{producer: b.ProducerID(), first: noData, marker: b.LastOffset(), outcome: committed, segment: seg.BaseOffset()}
	if abort {
		s.outcome = aborted
	}
	if first, open := t.open[s.producer]; open {
		s.first = first
		delete(t.open, s.producer)
	}
	t.ended = append(t.ended, s)
}

// giveUp ends the open transactions as unfinished: they have no marker below an offset.
func (t *txnScan) giveUp(offset int64) {
	for id, first := range t.open {
		t.ended = append(t.ended, txnSpan{producer: id, first: first, marker: offset})
	}
	slices.SortFunc(t.ended[len(t.ended)-len(t.open):], func(a, b txnSpan) int { return cmp.Compare(a.producer, b.producer) })
	clear(t.open)
}

// contradiction names the transaction index that is wrong.
type contradiction struct {
	segment int64
	reason  string
}

// compare checks entries, which are all that overlap the offsets from t.from up to the last marker, in order. Aborted
// transactions whose marker is at offset unindexed or later need none yet.
func (t *txnScan) compare(entries []indexEntry, unindexed int64) *contradiction {
	byProducer := map[int64][]txnSpan{}
	for _, s := range t.ended {
		byProducer[s.producer] = append(byProducer[s.producer], s)
	}
	listed, stable := map[int64]bool{}, t.stable // listed is by the marker's offset
	for _, e := range entries {
		// The producer's first marker after the entry's first offset must be the entry's own.
		spans := byProducer[e.ProducerID]
		i, _ := slices.BinarySearchFunc(spans, e.FirstOffset, func(s txnSpan, offset int64) int { return cmp.Compare(s.marker, offset) })
		s := txnSpan{marker: t.next}
		if i < len(spans) {
			s = spans[i]
		}
		switch {
		case s.outcome == unfinished && e.LastOffset >= s.marker: // its marker has not been read
		case s.outcome != aborted, s.marker != e.LastOffset, s.first != noData && e.FirstOffset > s.first:
			reason := fmt.Sprintf("the markers of producer %d contradict its entry for offsets %d to %d", e.ProducerID, e.FirstOffset, e.LastOffset)
			return &contradiction{e.segment, reason}
		case s.first != noData && stable.Stable() > s.first: // a lookup would end before it finds this entry
			reason := fmt.Sprintf("its entry at offset %d overlooks the open transaction of producer %d", stable.LastOffset, e.ProducerID)
			return &contradiction{stable.segment, reason}
		default:
			listed[s.marker] = true
		}
		if e.Stable() > stable.Stable() {
			if stable = e; e.LastOffset < t.next {
				t.stable = e
			}
		}
	}
	for _, s := range t.ended {
		if s.outcome == aborted && s.first != noData && s.marker < unindexed && !listed[s.marker] {
			return &contradiction{s.segment, fmt.Sprintf("it lacks the abort marker of producer %d at offset %d", s.producer, s.marker)}
		}
	}
	return nil
}

// indexEntries returns the entries that overlap the offsets from (inclusive) to upTo (exclusive), in order.
func (ls *Local) indexEntries(v *view, from, upTo int64) ([]indexEntry, error) {
	var out []indexEntry
	for i, complete := v.floor(from), false; i < len(v.segments) && !complete; i++ {
		seg := v.segments[i]
		txns, last, err := seg.Aborted(from, upTo)
		if err != nil {
			return nil, err
		}
		if n := len(txns); n > 0 && i+1 < len(v.segments) && txns[n-1].LastOffset >= v.nextOffset(i) {
			return nil, ls.txnIndexError(&contradiction{seg.BaseOffset(), fmt.Sprintf("offset %d is beyond the segment", txns[n-1].LastOffset)})
		}
		for _, t := range txns {
			out = append(out, indexEntry{t, seg.BaseOffset()})
		}
		complete = last
	}
	return out, nil
}

func (ls *Local) txnIndexError(c *contradiction) error {
	if c == nil {
		return nil
	}
	return &segment.CorruptIndexError{File: segment.Path(ls.dir.Path(), c.segment, segment.ExtTxnIndex, ""), Reason: c.reason}
}

// checkAborted compares the transaction indexes with the markers that t has collected since the last call.
func (ls *Local) checkAborted(v *view, t *txnScan) error {
	defer func() { t.from, t.ended = max(t.from, t.next), nil }()
	upTo := t.next
	if n := len(t.ended); n > 0 {
		upTo = max(upTo, t.ended[n-1].marker+1)
	} else if upTo <= t.from {
		return nil
	} else if some, err := anyAborted(v.segments[v.floor(t.from) : v.floor(upTo-1)+1]); err != nil || !some {
		return err
	}
	unindexed, _ := ls.health.producersSuspendedAt()
	entries, err := ls.indexEntries(v, t.from, upTo)
	if err != nil {
		return err
	}
	return ls.txnIndexError(t.compare(entries, unindexed))
}

// checkTransactions is checkAborted for a scan that has read segment i between two positions and ends there. The markers of
// transactions that are still open are searched for once, and only in bytes from before the start: this process has written
// the entries of the others. It returns how many bytes the search has read.
func (ls *Local) checkTransactions(v *view, i int, from, to int64, t *txnScan) (searched int64, err error) {
	seg := v.segments[i]
	if _, old := seg.Unverified(from, to); !old {
		if len(t.ended) == 0 && len(t.open) == 0 {
			return 0, nil // no entry can affect these batches
		}
		return 0, ls.checkAborted(v, t)
	}
	ls.searched.removeKnown(t.open)
	before := len(t.ended)
	w := walk{local: ls, i: i, seg: seg, pos: to, next: t.next}
	searched, err = w.findMarkers(v, t)
	_, suspended := ls.health.producersSuspendedAt()
	_, damaged := corruptFile(err)
	if damaged { // no reason to doubt the index, or to refuse the intact records before the damage
		ls.health.suspect(w.seg.BaseOffset())
	} else if err != nil {
		return searched, err
	}
	found := t.ended[before:]
	if err := ls.checkAborted(v, t); err != nil {
		return searched, err
	}
	if !damaged && !suspended {
		ls.searched.remember(found)
		seg.MarkVerified(from, to)
	}
	return searched, nil
}

// findMarkers walks on until the open transactions of t have ended, and returns how many bytes it has read.
func (w *walk) findMarkers(v *view, t *txnScan) (read int64, err error) {
	if len(t.open) == 0 {
		return 0, nil
	}
	w.skipped = func(int64) { clear(t.open) } // their records are deleted, and their markers may have been skipped
	err = w.until(v, v.logEnd, func(e segment.Entry) error {
		read += int64(e.Len())
		if b, ok := e.Batch(); ok && b.IsControl() {
			if _, open := t.open[b.ProducerID()]; open {
				t.addMarker(b, w.seg)
			}
		}
		if len(t.open) == 0 {
			return errStop
		}
		return nil
	})
	t.giveUp(w.next)
	return read, err
}

// searchedTxns remembers the latest transactions whose marker was searched for, so that reading a long one costs one search.
type searchedTxns struct {
	mu    sync.Mutex
	spans []txnSpan
}

const maxSearchedTxns = 1024

// removeKnown removes the open transactions that need no search.
func (c *searchedTxns) removeKnown(open map[int64]int64) {
	if len(open) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		if first, ok := open[s.producer]; ok && first >= s.first && first < s.marker {
			delete(open, s.producer)
		}
	}
}

func (c *searchedTxns) remember(spans []txnSpan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spans = append(c.spans, spans...)
	c.spans = slices.Delete(c.spans, 0, max(0, len(c.spans)-maxSearchedTxns))
}
