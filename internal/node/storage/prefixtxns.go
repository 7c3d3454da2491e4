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
	pending     map[int64]int64 // those of open without a marker below next
	next        int64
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
	switch {
	case v.gone != nil:
		return first, nil, v.gone
	case first <= v.logStart:
		return first, nil, ErrChanged
	case first > rp.endAtOpen: // this process has written the index entries
		txns, err = rp.local.abortedIn(v, first, first)
		return first, txns, err
	}
	known := rp.aborts.Load()
	if known == nil || known.first != first || known.truncations != v.truncations {
		open, err := rp.producers.openAtLocalStart(v)
		if err != nil {
			return first, nil, err
		}
		known = newPrefixAborts(v, open)
	}
	if open := maps.Clone(known.open); mergeOpen(open, seen.First) {
		known = newPrefixAborts(v, open)
	}
	txns, err = rp.searchAborts(v, *known)
	return first, txns, err
}

func newPrefixAborts(v *view, open map[int64]int64) *prefixAborts {
	return &prefixAborts{first: v.localStart(), truncations: v.truncations, open: open, pending: open, next: v.localStart()}
}

// searchAborts continues a search, and stores how far it has come.
func (rp *RemotePrefix) searchAborts(v *view, a prefixAborts) ([]AbortedTxn, error) {
	if len(a.pending) > 0 && a.next < v.logEnd {
		defer rp.local.closeAgain(v.segments)()
		scan := txnScan{open: maps.Clone(a.pending)}
		w, err := rp.local.walkFrom(v, a.next)
		if err == nil {
			_, err = w.findMarkers(v, &scan)
		}
		if _, damaged := corruptFile(err); damaged {
			rp.health.suspect(w.seg.BaseOffset())
			return rp.local.abortedIn(v, a.first, a.first) // as a local read does until the repair
		} else if err != nil {
			return nil, w.place("read", err)
		}
		if len(scan.ended) < len(a.pending) && a.next > a.first { // it has skipped damage, and so dropped them
			return rp.searchAborts(v, *newPrefixAborts(v, a.open))
		}
		a.txns, a.pending, a.next = slices.Clone(a.txns), map[int64]int64{}, v.logEnd
		for _, s := range scan.ended {
			switch s.outcome {
			case aborted:
				a.txns = append(a.txns, AbortedTxn{ProducerID: s.producer, FirstOffset: s.first})
			case unfinished:
				a.pending[s.producer] = s.first
			case committed:
			}
		}
	}
	rp.aborts.Store(&a)
	return a.txns, nil
}
