package storage

import (
	"context"
	"slices"

	"weir/internal/protocol/batch"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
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
	txns := abortScan{open: map[int64]int64{}}
	s.skipped = func(int64) { clear(txns.open) }
	earlier := walk{l: s.l, seg: v.segments[0], next: v.segments[0].BaseOffset(), skipped: s.skipped}
	err = earlier.until(v, s.seg.BaseOffset(), func(e segment.Entry) error {
		txns.add(e)
		txns.aborted = txns.aborted[:0]
		return ctx.Err()
	})
	if err != nil && !slices.Contains(s.l.Segments(), earlier.seg) {
		return ErrChanged
	}
	if err != nil {
		return err
	}
	return s.rebuild(ctx, txns.add, func() error {
		defer s.l.suspects.setTxnIndex(s.seg.BaseOffset(), nil)
		defer s.l.publishLocked() // reads that failed meanwhile start over
		return s.seg.ReplaceAborted(txns.aborted)
	})
}

// finishRepairLocked lets what damage has stopped go on.
func (l *Log) finishRepairLocked() {
	l.repairs.Add(1)
	l.mu.aborts++ // a running compaction may have used the damaged bytes
	l.resumeProducersLocked()
}

// Repairs counts the patches, rebuilt indexes and truncations. Work that has met damage is worth another try when it has risen.
func (l *Log) Repairs() int64 { return l.repairs.Load() }

// abortScan derives the entries of a transaction index from batches.
type abortScan struct {
	open    map[int64]int64 // first offset by producer
	aborted []segment.AbortedTxn
}

func (t *abortScan) add(e segment.Entry) {
	b := batch.Batch(e.Entry)
	if e.Magic() != 2 || !b.IsTransactional() {
		return
	}
	first, open := t.open[b.ProducerID()]
	if !b.IsControl() && !open {
		t.open[b.ProducerID()] = b.BaseOffset()
	}
	if marker, abort := producer.IsMarker(b); marker && open {
		delete(t.open, b.ProducerID())
		if !abort {
			return
		}
		stable := b.LastOffset() + 1
		for _, other := range t.open {
			stable = min(stable, other)
		}
		t.aborted = append(t.aborted, segment.AbortedTxn{
			ProducerID: b.ProducerID(), FirstOffset: first, LastOffset: b.LastOffset(), LastStableOffset: stable,
		})
	}
}
