package storage

import (
	"fmt"

	"weir/internal/storage/audit"
	"weir/internal/storage/producer"
)

// The snapshot at a tiered log's first segment is the only trace of the producers and open transactions of its head. A log
// that needs it and finds it missing or damaged is incomplete: it would store duplicates and show aborted records, and its
// uploads would pass that on. Audit reports it, so that the replica is fetched again. Meanwhile the log writes no snapshot,
// which makes the next start find the same.

// missHeadStateLocked notes that no snapshot was found at or after the first segment, and reports whether that is a loss.
func (l *Log) missHeadStateLocked(logStart, first int64) bool {
	if !l.mu.snapshots.headPossible || first <= logStart {
		return false
	}
	l.headStateLost.Store(true)
	if v := &l.mu.view; v.tiering == headSettled {
		v.tiering = headUnsettled // stops uploads and deletions; SettleHead then has the log audited
	}
	return true
}

// missHeadState is missHeadStateLocked for a log that is in use. It also returns true if the first segment of the view that was
// searched is gone, because its snapshot goes with it.
func (l *Log) missHeadState(searched *view) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.mu.view
	if v.segments[0] != searched.segments[0] {
		return true
	}
	lost := v.gone == nil && l.missHeadStateLocked(v.logStart, v.segments[0].BaseOffset())
	if lost {
		l.publishLocked()
	}
	return lost
}

func (l *Log) headStateFindings() audit.Findings {
	v := l.view.Load()
	if v.tiering == localOnly || !l.headStateLost.Load() {
		return nil
	}
	first := v.segments[0].BaseOffset()
	detail := fmt.Sprintf("the producer snapshot at offset %d is missing or damaged, and the records before it are remote", first)
	return audit.Findings{{Kind: audit.HeadState, Offset: first, End: first, Detail: detail}}
}

// AbortedSnapshot returns a producer snapshot that has only these transactions open. It stands in for a snapshot that is not to
// be had: with it, their markers still get entries in the transaction indexes.
func AbortedSnapshot(txns []AbortedTxn) []byte {
	producers := make([]*producer.Producer, len(txns))
	for i, t := range txns {
		producers[i] = producer.InTxnSince(t.ProducerID, t.FirstOffset)
	}
	return producer.Encode(producers)
}

// acceptLostHeadState stores that the head has no known producers but those whose aborts the transaction indexes list.
func (l *Log) acceptLostHeadState() error {
	if !l.headStateLost.Swap(false) {
		return nil
	}
	l.mu.Lock()
	v, cuts := l.view.Load(), l.mu.cuts
	l.mu.Unlock()
	first := v.segments[0].BaseOffset()
	txns, err := l.abortedIn(v, first, first)
	if err != nil {
		l.logger.Error("transactions that were aborted across the local start may count as committed", "partition", l.name, "err", err)
	}
	return l.storeSnapshot(first, AbortedSnapshot(txns), cuts)
}
