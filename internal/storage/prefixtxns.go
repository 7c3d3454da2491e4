package storage

import (
	"maps"
	"slices"
)

// A transaction may begin in the prefix of a tiered log and end in its segments. A local read compares the transaction indexes
// with the markers, but a remote read sees no local batch. So it asks here.

// prefixAborts is the result of a search for the markers of such transactions. It is immutable.
type prefixAborts struct {
	first       int64           // the base offset of the first segment
	truncations uint64          // the log's truncations before the search
	open        map[int64]int64 // the transactions that were searched for: first offsets by producer
	txns        []AbortedTxn
}

// OpenTxns are transactions that the remote batches show to be open at an offset.
type OpenTxns struct {
	At    int64
	First map[int64]int64 // the offset of a batch, by producer
}

// mergeOpen adds the transactions of from to those of to, each with its earlier offset.
func mergeOpen(to, from map[int64]int64) (changed bool) {
	for id, first := range from {
		if known, ok := to[id]; !ok || first < known {
			to[id], changed = first, true
		}
	}
	return changed
}

// Aborted returns the local start, and the aborted transactions that are open there. After a start it reads the log up to
// their markers, once for each local start. ErrChanged: the log has no prefix, or has lost the producer state of it.
//
// seen completes that state: Apache Kafka starts a new replica with an empty one, and then does not index these aborts.
func (rp *RemotePrefix) Aborted(seen OpenTxns) (localStart int64, txns []AbortedTxn, err error) {
	v := rp.view.Load()
	first := v.localStart()
	if seen.At != first {
		seen.First = nil
	}
	open := map[int64]int64{}
	switch known := rp.aborts.Load(); {
	case v.gone != nil:
		return first, nil, v.gone
	case first <= v.logStart:
		return first, nil, ErrChanged
	case first > rp.endAtOpen: // this process has written the index entries
		txns, err = rp.local.abortedIn(v, first, first)
		return first, txns, err
	case known != nil && known.first == first && known.truncations == v.truncations:
		if maps.Copy(open, known.open); !mergeOpen(open, seen.First) {
			return first, known.txns, nil
		}
	default:
		if open, err = rp.producers.openAtLocalStart(v); err != nil {
			return first, nil, err
		}
		mergeOpen(open, seen.First)
	}
	txns, final, err := rp.searchAborts(v, open)
	if final {
		rp.aborts.Store(&prefixAborts{first: first, truncations: v.truncations, open: open, txns: txns})
	}
	return first, txns, err
}

// searchAborts also reports whether it has found the marker of every transaction.
func (rp *RemotePrefix) searchAborts(v *view, open map[int64]int64) (txns []AbortedTxn, final bool, err error) {
	scan := txnScan{open: maps.Clone(open)}
	defer rp.local.closeAgain(v.segments)()
	first := v.segments[0].BaseOffset()
	w := walk{local: rp.local, seg: v.segments[0], next: first}
	if _, err := w.findMarkers(v, &scan); err != nil {
		if _, damaged := corruptFile(err); !damaged {
			return nil, false, w.place("read", err)
		}
		rp.health.suspect(w.seg.BaseOffset())
		txns, err = rp.local.abortedIn(v, first, first) // as a local read does until the repair
		return txns, false, err
	}
	for _, s := range scan.ended {
		if s.outcome == aborted {
			txns = append(txns, AbortedTxn{ProducerID: s.producer, FirstOffset: s.first})
		}
	}
	return txns, !slices.ContainsFunc(scan.ended, func(s txnSpan) bool { return s.outcome == unfinished }), nil
}
