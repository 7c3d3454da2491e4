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
	v, i, err := s.locate()
	if err == nil {
		s.pos, err = s.l.feed(ctx, v, i, 0, add)
	}
	if err != nil {
		return err
	}
	s.l.mu.Lock()
	defer s.l.mu.Unlock()
	if v, i, err = s.locateLocked(); err != nil {
		return err
	}
	if _, err := s.l.feed(ctx, v, i, s.pos, add); err != nil {
		return err
	}
	return install()
}

// feed passes the verified batches of segment i from a position on to add.
func (l *Log) feed(ctx context.Context, v *view, i int, from int64, add func(segment.Entry)) (int64, error) {
	return l.verifyBatches(v, i, from, v.end(i), func(e segment.Entry) error {
		add(e)
		return ctx.Err()
	})
}

// rebuildAborted rewrites the transaction index. It reads the log from its start, where a transaction may have begun.
func (s *Scan) rebuildAborted(ctx context.Context) error {
	v, i, err := s.locate()
	if err != nil {
		return err
	}
	txns := abortScan{open: map[int64]int64{}}
	for earlier := range i {
		if _, err := s.l.feed(ctx, v, earlier, 0, txns.add); err != nil {
			if !slices.Contains(s.l.Segments(), v.segments[earlier]) {
				return ErrChanged
			}
			return err
		}
		txns.aborted = nil
	}
	return s.rebuild(ctx, txns.add, func() error {
		defer s.l.suspects.setTxnIndex(s.seg.BaseOffset(), nil)
		defer s.l.publishLocked() // reads that failed meanwhile start over
		return s.seg.ReplaceAborted(txns.aborted)
	})
}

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
