package storage

import (
	"cmp"
	"context"
	"errors"

	"weir/internal/node/storage/segment"
)

// ErrChanged means that the segment was truncated, compacted or deleted during a scan or repair, which therefore proves nothing.
var ErrChanged = errors.New("the segment has changed meanwhile")

// Scan verifies one segment and its indexes step by step, up to where it ended at the first step. It blocks neither
// readers nor writers, and leaves no file open that was closed.
type Scan struct {
	walk
	l           *Log
	truncations int64 // the segment's truncations at the first step

	started bool
	end     int64
	indexes *segment.IndexCheck // nil if some batches were skipped
	txns    txnScan
	last    batchPlace // of the last batch that was verified

	visit func(segment.Entry) error // is given each verified batch; may be nil
}

// batchPlace is a batch's position, and the offset after its predecessor.
type batchPlace struct{ pos, from int64 }

// NewScan returns a scan of the segment with a base offset, or nil if there is none or all its records are deleted.
func (l *Log) NewScan(base int64) *Scan {
	v := l.view.Load()
	if i := v.floor(base); v.gone == nil && v.segments[i].BaseOffset() == base && v.nextOffset(i) > v.logStart {
		s := &Scan{l: l, walk: walk{local: &l.local, seg: v.segments[i], next: base}, txns: txnScan{from: base}, last: batchPlace{from: base}}
		s.skipped = func(next int64) { s.indexes, s.txns = nil, txnScan{from: next} }
		return s
	}
	return nil
}

// locate returns the current view and the segment's place in it. It waits for a truncation in progress.
func (s *Scan) locate() (*view, int, error) {
	s.l.mu.Lock()
	defer s.l.mu.Unlock()
	return s.locateLocked()
}

func (s *Scan) locateLocked() (*view, int, error) {
	v := s.l.view.Load()
	i := v.floor(s.seg.BaseOffset())
	if !s.started {
		s.started, s.truncations, s.end = true, s.seg.Truncations(), v.end(i)
	}
	if v.gone != nil || v.segments[i] != s.seg || s.truncations != s.seg.Truncations() || v.nextOffset(i) <= v.logStart {
		return nil, 0, ErrChanged
	}
	s.i = i
	return v, i, nil
}

// classify returns ErrChanged if that explains err, and otherwise err with its place.
func (s *Scan) classify(op string, err error) error {
	if err == nil || errors.Is(err, ErrChanged) || errors.Is(err, context.Canceled) {
		return err
	}
	if _, _, changed := s.locate(); changed != nil {
		return changed
	}
	return s.l.health.segmentError(s.l.Dir(), op, s.seg, s.next, err)
}

// Step verifies about maxBytes, at least one batch, and returns how many. Any error ends the scan; a *CorruptError also
// makes its segment a suspect. The last step may also read on to the markers of transactions that end in later segments.
func (s *Scan) Step(maxBytes int64) (read int64, done bool, err error) {
	defer s.local.closeAgain([]*segment.Segment{s.seg})()
	from := s.pos
	if !s.started {
		if err = s.seg.CheckPresent(); err == nil {
			s.indexes, err = s.seg.CheckIndexes()
		}
	}
	if err == nil {
		read, err = s.verify(maxBytes)
	}
	return read + s.pos - from, err != nil || s.pos >= s.end, s.classify("verify", err)
}

// verify returns how many bytes it has read beyond the scan's end.
func (s *Scan) verify(maxBytes int64) (searched int64, err error) {
	v, i, err := s.locate()
	if err != nil {
		return 0, err
	}
	s.txns.deleted = s.l.producers.deletedCopiedEnd(v)
	err = s.advance(v, min(s.pos+maxBytes, s.end), func(e segment.Entry) error {
		if s.indexes != nil {
			s.indexes.Add(e)
		}
		s.txns.add(e.Entry, s.seg)
		s.last = batchPlace{e.Pos, s.next}
		if s.visit != nil {
			return s.visit(e)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	if len(s.txns.ended) > 0 || len(s.txns.open) > 0 {
		defer s.local.closeAgain(v.segments[i+1:])()
	}
	if err := s.local.checkAborted(v, &s.txns); err != nil || s.pos < s.end {
		return 0, err
	}
	if searched, err = s.local.checkTransactions(v, i, 0, s.pos, &s.txns); err == nil && s.indexes != nil {
		err = s.indexes.Result()
	}
	return searched, err
}

// examineStep is how many bytes Examine verifies between two looks at its context.
const examineStep = 8 << 20

// Examine runs the scan to its end or to the first damaged batch, which it returns. It rebuilds a bad index, and
// tells rebuilt what was wrong with it. After a Patch it goes on from there.
func (s *Scan) Examine(ctx context.Context, rebuilt func(*CorruptError)) (*Damage, error) {
	var failed error // a rebuild fails on a damaged batch, which the scan must still find
	rebuild := func(bad *CorruptError) {
		if failed == nil {
			if failed = s.rebuildIndex(ctx, bad.File); failed == nil {
				rebuilt(bad)
			}
		}
	}
	if bad := s.l.health.txnIndex(s.seg.BaseOffset()); bad != nil {
		rebuild(bad)
	}
	for ctx.Err() == nil {
		_, done, err := s.Step(examineStep)
		corrupt, ok := errors.AsType[*CorruptError](err)
		switch {
		case !ok && done:
			if err == nil {
				s.l.resumeProducers() // the damage that stopped them may have been a passing error
			}
			return nil, cmp.Or(err, failed)
		case !ok:
		case !errors.As(err, new(*segment.CorruptIndexError)):
			return &Damage{CorruptError: corrupt, scan: s}, nil
		default:
			if rebuild(corrupt); s.pos >= s.end {
				return nil, failed
			}
		}
	}
	return nil, context.Cause(ctx)
}
