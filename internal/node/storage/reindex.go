package storage

import (
	"context"
	"slices"

	"weir/internal/node/storage/segment"
)

// rebuildIndex rewrites an index file while the log is in use. A transaction index may be a later segment's.
func (s *Scan) rebuildIndex(ctx context.Context, file string) error {
	base, ext, _, _ := segment.ParseName(file)
	pass := s.l.NewScan(base)
	switch {
	case pass == nil:
		return ErrChanged
	case ext == segment.ExtTxnIndex:
		return pass.classify("rebuild an index", pass.rebuildAborted(ctx))
	}
	indexes := pass.seg.NewIndexes()
	err := pass.rebuild(ctx, indexes.Add, func() error { return indexes.Install(s.l.publishLocked) })
	return pass.classify("rebuild an index", err)
}

// rebuild passes all batches of the segment to add, and calls install while nothing can be appended.
func (s *Scan) rebuild(ctx context.Context, add func(segment.Entry), install func() error) error {
	visit := func(e segment.Entry) error {
		add(e)
		return ctx.Err()
	}
	v, _, err := s.locate()
	if err == nil {
		err = s.finishSegment(v, visit)
	}
	if err != nil {
		return err
	}
	s.l.mu.Lock()
	defer s.l.mu.Unlock()
	if v, _, err = s.locateLocked(); err != nil {
		return err
	}
	if err := s.finishSegment(v, visit); err != nil {
		return err
	}
	if err := install(); err != nil {
		return err
	}
	s.l.finishRepairLocked()
	return nil
}

// rebuildAborted rewrites the transaction index. It reads the log from its start, where a transaction may have begun.
func (s *Scan) rebuildAborted(ctx context.Context) error {
	v, _, err := s.locate()
	if err != nil {
		return err
	}
	var txns txnScan
	if txns.open, err = s.l.producers.openAtLocalStart(v); err != nil {
		return err
	}
	s.skipped = func(int64) { clear(txns.open) }
	earlier := walk{local: &s.l.local, seg: v.segments[0], next: v.segments[0].BaseOffset(), skipped: s.skipped}
	err = earlier.until(v, s.seg.BaseOffset(), func(e segment.Entry) error {
		txns.add(e.Entry, earlier.seg)
		txns.ended = txns.ended[:0]
		return ctx.Err()
	})
	if err != nil && !slices.Contains(s.local.Segments(), earlier.seg) {
		return ErrChanged
	}
	if err != nil {
		return err
	}
	var entries []segment.AbortedTxn
	add := func(e segment.Entry) {
		txns.add(e.Entry, s.seg)
		if entry, ok := txns.takeAborted(); ok {
			entries = append(entries, entry)
		}
	}
	return s.rebuild(ctx, add, func() error {
		defer s.l.health.setTxnIndex(s.seg.BaseOffset(), nil)
		defer s.l.publishLocked() // reads that failed meanwhile start over
		return s.seg.ReplaceAborted(entries)
	})
}

func (l *Log) resumeProducers() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producers.resumeLocked(&l.draft) {
		l.publishLocked()
	}
}

// finishRepairLocked lets what damage has stopped go on.
func (l *Log) finishRepairLocked() {
	l.health.repairs.Add(1)
	l.aborts++ // a running compaction may have used the damaged bytes
	if l.producers.resumeLocked(&l.draft) {
		l.publishLocked()
	}
}

// takeAborted returns the index entry for the batch that was added last, if that has aborted a transaction. It must be
// called after every batch.
func (t *txnScan) takeAborted() (segment.AbortedTxn, bool) {
	if len(t.ended) == 0 {
		return segment.AbortedTxn{}, false
	}
	s := t.ended[0]
	if t.ended = t.ended[:0]; s.outcome != aborted || s.first == noData {
		return segment.AbortedTxn{}, false
	}
	stable := s.marker + 1
	for _, first := range t.open {
		stable = min(stable, first)
	}
	return segment.AbortedTxn{ProducerID: s.producer, FirstOffset: s.first, LastOffset: s.marker, LastStableOffset: stable}, true
}
