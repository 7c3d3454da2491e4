package storage

import "slices"

// A transaction may begin in the head of a tiered log and end in its segments. A local read compares the transaction indexes
// with the markers, but a remote read sees no local batch. So it asks here.

// headAborts is the result of a search for the markers of such transactions. It is immutable.
type headAborts struct {
	first int64  // the base offset of the first segment
	cuts  uint64 // the log's truncations before the search
	txns  []AbortedTxn
}

// AbortedInHead returns the local start, and the aborted transactions that are open there. After a start it reads the log up to
// their markers, once for each local start. ErrChanged: the log has no head, or has lost the producer state of it.
func (l *Log) AbortedInHead() (localStart int64, txns []AbortedTxn, err error) {
	l.mu.Lock()
	v, cuts := l.view.Load(), l.mu.cuts
	l.mu.Unlock()
	first := v.localStart()
	switch known := l.headAborts.Load(); {
	case v.gone != nil:
		return first, nil, v.gone
	case first <= v.logStart:
		return first, nil, ErrChanged
	case first >= l.endAtOpen: // this process has written the index entries
		txns, err = l.abortedIn(v, first, first)
		return first, txns, err
	case known != nil && known.first == first && known.cuts == cuts:
		return first, known.txns, nil
	}
	txns, final, err := l.searchHeadAborts(v)
	if final {
		l.headAborts.Store(&headAborts{first: first, cuts: cuts, txns: txns})
	}
	return first, txns, err
}

// searchHeadAborts also reports whether it has found the marker of every transaction.
func (l *Log) searchHeadAborts(v *view) (txns []AbortedTxn, final bool, err error) {
	var scan txnScan
	if scan.open, err = l.openInHead(v); err != nil {
		return nil, false, err
	}
	defer l.closeAgain(v.segments)()
	first := v.segments[0].BaseOffset()
	w := walk{l: l, seg: v.segments[0], next: first}
	if _, err := w.findMarkers(v, &scan); err != nil {
		if _, damaged := corruptFile(err); !damaged {
			return nil, false, w.place("read", err)
		}
		l.suspect(w.seg.BaseOffset())
		txns, err = l.abortedIn(v, first, first) // as a local read does until the repair
		return txns, false, err
	}
	for _, s := range scan.ended {
		if s.outcome == aborted {
			txns = append(txns, AbortedTxn{ProducerID: s.producer, FirstOffset: s.first})
		}
	}
	return txns, !slices.ContainsFunc(scan.ended, func(s txnSpan) bool { return s.outcome == unfinished }), nil
}

// openInHead returns the first offsets, by producer, of the transactions that began in the head and are open at the first segment.
func (l *Log) openInHead(v *view) (map[int64]int64, error) {
	first := v.segments[0].BaseOffset()
	if first <= v.logStart {
		return nil, nil
	}
	_, producers, err := l.findSnapshot([]int64{first}, first, first)
	if err == nil && producers == nil && l.missHeadState(v) {
		return nil, ErrChanged
	}
	open := map[int64]int64{}
	for _, p := range producers {
		if p.InTxn() {
			open[p.ID] = p.TxnStart
		}
	}
	return open, err
}
