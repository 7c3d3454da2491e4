package reader

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// markerPieces is how many later pieces are searched for the marker of a transaction. Markers have checksums, which
// transaction indexes lack, so an index is asked only about longer transactions.
const markerPieces = 2

// abortedRange is an aborted transaction, as far as one piece shows it.
type abortedRange struct {
	producer int64
	first    int64 // the offset of its first batch in the piece
	marker   int64 // math.MaxInt64 if that is in the local log
}

// txnSearch finds the outcomes of the transactions that have batches in a piece. It goes on where it has had to wait.
type txnSearch struct {
	leaderEpoch int32 // an unclean election can change the outcomes
	aborted     []abortedRange
	open        map[int64]int64 // first offsets by producer, of those without a marker below next
	next        int64
	scanned     int64 // all markers below it were seen; next may be further, because an index shows only aborts
	gap         bool  // offsets below scanned are lost, perhaps with markers
	pieces      int   // searched after its own
	// last has the offset of each one's last batch in the piece. An index is compared with that, because a replica that began at
	// the log start knows no earlier batch, while the piece may have one.
	last map[int64]int64
}

// scan takes the markers of a piece from batch i on, and with begin also the transactions that begin there.
func (t *txnSearch) scan(at place, i int, begin bool) {
	for ; i < at.end; i++ {
		b, ok := at.piece.batch(i).Batch()
		if !ok || !b.IsTransactional() {
			continue
		}
		id := b.ProducerID()
		if _, open := t.open[id]; b.IsControl() && open {
			if marker, abort := producer.IsMarker(b); abort {
				t.abort(id, b.LastOffset())
			} else if marker {
				delete(t.open, id)
			}
		} else if !b.IsControl() && begin {
			if t.last[id] = b.BaseOffset(); !open {
				t.open[id] = b.BaseOffset()
			}
		}
	}
	t.next, t.scanned = at.next, at.next
}

func (t *txnSearch) abort(producer, marker int64) {
	t.aborted = append(t.aborted, abortedRange{producer, t.open[producer], marker})
	delete(t.open, producer)
}

func (t *txnSearch) hasOpenBelow(offset int64) bool {
	for _, first := range t.open {
		if first < offset {
			return true
		}
	}
	return false
}

// searchRemote continues a piece's search up to the local log, for the transactions that begin below upTo. So the next piece is
// mostly loaded only when the reader is about to need it. mu is held.
func (r *Reader) searchRemote(src source, at place, upTo int64) (*txnSearch, error) {
	t := at.piece.txns
	if t == nil || t.leaderEpoch != src.leaderEpoch {
		t = &txnSearch{leaderEpoch: src.leaderEpoch, open: map[int64]int64{}, last: map[int64]int64{}}
		t.scan(at, 0, true)
		at.piece.txns = t
	}
	src.urgent = true
	for t.hasOpenBelow(upTo) && t.next < src.localStart {
		if end, isGap := src.gapEnd(t.next); isGap {
			if t.scanned == t.next {
				t.scanned, t.gap = end, true
			}
			t.next = end
			continue
		}
		search, other := r.searchPiece, r.searchIndex
		if t.pieces >= markerPieces {
			search, other = other, search
		}
		err := search(src, t)
		if isDamage(err) {
			err = other(src, t)
		}
		if err != nil {
			return nil, err
		}
	}
	return t, nil
}

// searchPiece applies the markers of the piece that holds t.scanned. From t.next on it could miss a commit, and take the
// producer's next abort for the outcome.
func (r *Reader) searchPiece(src source, t *txnSearch) error {
	later, err := r.locate(src, t.scanned)
	if err != nil {
		return err
	}
	t.scan(later, later.first, false)
	// A piece that was loaded for this search has jumped the queue. It stays only if it comes next and ends the search,
	// and others have not waited too long.
	overdue := len(r.queue) > 0 && r.o.Clock.Now().Sub(r.queue[0].queuedAt) > r.o.Hold
	if t.pieces++; later.urgent && later.asker != nil && (t.pieces > 1 || len(t.open) > 0 || overdue) {
		later.asker, later.heldUntil = nil, time.Time{}
	}
	return nil
}

// searchIndex applies the transaction index of the segment that holds t.next.
func (r *Reader) searchIndex(src source, t *txnSearch) error {
	err := inAnyCopy(src, t.next, func(s tier.Span) error {
		if s.TxnIndexEmpty {
			t.next = s.Last + 1
			return nil
		}
		e, err := r.demand(src, key{segment: s.ID, kind: abortsKind}, func() *entry { return r.newAborts(s.Segment) })
		if err != nil {
			return err
		}
		newest := slices.Max(slices.Collect(maps.Values(t.last)))
		from, _ := slices.BinarySearchFunc(e.aborts, t.next, compareMarker)
		for _, a := range e.aborts[from:] {
			if a.LastOffset > s.Last {
				break
			}
			if _, open := t.open[a.ProducerID]; open && a.FirstOffset <= t.last[a.ProducerID] {
				t.abort(a.ProducerID, a.LastOffset)
			}
			if a.Stable() > newest {
				clear(t.open) // they were committed before this marker
				break
			}
		}
		t.next = s.Last + 1
		return nil
	})
	if errors.Is(err, wholelog.ErrPending) {
		r.prefetchAborts(src, t.next)
	}
	return err
}

// prefetchAborts loads the next indexes, because a search ends only at an abort, and older metadata does not say which segments have none.
func (r *Reader) prefetchAborts(src source, from int64) {
	left := r.o.ReadAhead
	for s := range src.view.From(src.history, from) {
		if left--; left < 0 || s.StartOffset >= src.localStart {
			return
		}
		if !s.TxnIndexEmpty && r.entries[key{segment: s.ID, kind: abortsKind}] == nil && !r.prefetch(r.newAborts(s.Segment)) {
			return
		}
	}
}

// outcomes is the part of a search that concerns one read, copied so that the local log can be asked without mu.
type outcomes struct {
	aborted []abortedRange
	open    map[int64]int64
	last    map[int64]int64 // not changed any more
	next    int64
	certain int64 // the open transactions have no marker below it
}

// overlapping returns what concerns the offsets from (inclusive) to upTo (exclusive).
func (t *txnSearch) overlapping(from, upTo int64) outcomes {
	o := outcomes{open: maps.Clone(t.open), last: t.last, next: t.next}
	if !t.gap {
		o.certain = t.scanned
	}
	maps.DeleteFunc(o.open, func(_, first int64) bool { return first >= upTo })
	for _, a := range t.aborted {
		if a.first < upTo && a.marker >= from {
			o.aborted = append(o.aborted, a)
		}
	}
	return o
}

// openAt returns the transactions that are certainly open at the local start. One whose records are deleted may have no marker.
func (o outcomes) openAt(logStart, localStart int64) storage.OpenTxns {
	if o.certain < localStart {
		return storage.OpenTxns{}
	}
	open := maps.Clone(o.open)
	maps.DeleteFunc(open, func(id, first int64) bool {
		return first >= localStart || o.last[id] < logStart
	})
	return storage.OpenTxns{At: localStart, First: open}
}

// errMoved means that the local log has lost segments during a read, which must begin again.
var errMoved = errors.New("the local log start has moved")

// complete looks up the open transactions, which began below the local start, in the local log, and returns all aborted ones by first offset.
func (o outcomes) complete(log *storage.Log) ([]abortedRange, error) {
	if len(o.open) > 0 {
		start, local, err := log.Prefix().Aborted(o.openAt(log.LogStart(), log.LocalStart()))
		switch {
		case start > o.next || start != log.LocalStart():
			return nil, errMoved
		case errors.Is(err, storage.ErrChanged):
			return nil, wholelog.ErrNotLoaded
		case err != nil:
			return nil, err
		}
		for _, a := range local {
			if first, open := o.open[a.ProducerID]; open && a.FirstOffset <= o.last[a.ProducerID] {
				o.aborted = append(o.aborted, abortedRange{a.ProducerID, first, math.MaxInt64})
			}
		}
	}
	slices.SortFunc(o.aborted, func(a, b abortedRange) int { return cmp.Compare(a.first, b.first) })
	return o.aborted, nil
}
