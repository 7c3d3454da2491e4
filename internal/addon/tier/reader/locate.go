package reader

import (
	"cmp"
	"errors"
	"fmt"

	"weir/internal/addon/tier"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage/epoch"
)

// source is the remote part of a replica's log at one moment.
type source struct {
	replica *partition.Replica
	view    *tier.View
	history epoch.History
	// localStart was read before view, which therefore has all that was deleted locally.
	localStart  int64
	leaderEpoch int32
	leading     bool
	// urgent loads are needed to serve a piece that is loaded already. They go first and never wait for memory, because
	// otherwise the cache could fill with pieces that wait for them.
	urgent bool
}

func (r *Reader) sourceOf(replica *partition.Replica) (source, error) {
	status, t := replica.Status(), replica.Log().Prefix().Tiers()
	src := source{replica: replica, history: t.Epochs, localStart: t.LocalStart, leaderEpoch: status.LeaderEpoch, leading: status.Leading}
	var loaded bool
	if src.view, loaded = r.o.View(replica.TopicID(), replica.ID()); !loaded || !t.Settled {
		return source{}, wholelog.ErrNotLoaded
	}
	src.view = cmp.Or(src.view, &tier.View{})
	return src, nil
}

// gapEnd returns where the log goes on if an offset was lost with its local segment before that was uploaded. Only the leader
// says so. Offsets before the first remote segment are not lost but expired, and the log start will pass them.
func (src source) gapEnd(offset int64) (int64, bool) {
	next, more := src.view.Next(src.history, offset)
	if !src.leading || offset >= src.localStart || more && next.StartOffset <= offset {
		return 0, false
	}
	if first, ok := src.view.Next(src.history, src.replica.Log().LogStart()); !ok || first.StartOffset > offset {
		return 0, false
	}
	if more {
		return min(next.StartOffset, src.localStart), true
	}
	return src.localStart, true
}

// missingError is an offset of the log that neither tier has.
type missingError struct{ offset int64 }

func (e *missingError) Error() string {
	return fmt.Sprintf("%v: no remote segment holds offset %d", wholelog.ErrUnavailable, e.offset)
}
func (e *missingError) Unwrap() error { return wholelog.ErrUnavailable }

// inAnyCopy calls try for the segments that hold an offset, the best first, until one has not failed.
func inAnyCopy(src source, offset int64, try func(tier.Span) error) error {
	best, ok := src.view.Find(src.history, offset)
	if !ok {
		return &missingError{offset}
	}
	failed := func(err error) bool { return errors.Is(err, wholelog.ErrUnavailable) || errors.Is(err, errRetrying) }
	first := try(best)
	if !failed(first) {
		return first
	}
	for s := range src.view.Spans(src.history, offset) {
		if s.StartOffset > offset {
			break
		}
		if s.Segment != best.Segment {
			if err := try(s); !failed(err) {
				return err
			}
		}
	}
	return first
}

// place is the piece that holds an offset. Batches from first up to end belong to the log and end at or after that offset.
// There are none if compaction has left a gap.
type place struct {
	*entry
	span       tier.Span
	first, end int
	next       int64 // where to read on
}

// locate finds the piece that holds an offset. mu is held.
func (r *Reader) locate(src source, offset int64) (at place, err error) {
	err = inAnyCopy(src, offset, func(s tier.Span) (err error) {
		at, err = r.locateIn(src, s, offset)
		return err
	})
	return at, err
}

func (r *Reader) open(src source, s *tier.Segment) (*entry, error) {
	return r.demand(src, key{segment: s.ID, kind: outlineKind}, func() *entry { return r.newOutline(s) })
}

func (r *Reader) locateIn(src source, s tier.Span, offset int64) (place, error) {
	opened, err := r.open(src, s.Segment)
	if err != nil {
		return place{}, err
	}
	i := opened.outline.marks.floor(offset)
	m := opened.outline.marks[i]
	e, err := r.demand(src, key{s.ID, pieceKind, m.position}, func() *entry { return r.newPiece(opened, i) })
	if err != nil {
		return place{}, err
	}
	p := e.piece
	if !m.hint && p.count() > 0 && p.batch(0).HeaderOffset() < m.offset {
		r.remove(e) // it was verified against a hint, and the piece before it has since shown that to be false
		return r.locateIn(src, s, offset)
	}
	at := place{entry: e, span: s, first: p.find(offset), end: p.find(s.Last + 1), next: min(p.next, s.Last+1)}
	if p.end == s.Size {
		at.next = s.Last + 1
	}
	if at.next <= offset {
		err := &damageError{"log", fmt.Errorf("its offsets are out of order after position %d", m.position)}
		r.report(s.Segment, err)
		return place{}, fmt.Errorf("%w: %s: %w", wholelog.ErrUnavailable, describe(s.Segment), err)
	}
	return at, nil
}

// advance is called when a reader has finished a piece. It loads the following ones, the more the more often the reader has had
// to wait for them. mu is held.
func (r *Reader) advance(src source, at place) {
	r.markUsed(at.entry)
	r.release(at.entry)
	r.keepRemainder(at.entry)
	window := at.window
	if !r.isLoaded(src, at.next) {
		window = min(max(2*window, 2), r.o.ReadAhead)
	}
	left := window
	for s := range src.view.From(src.history, at.next) {
		if left <= 0 || max(s.StartOffset, at.next) >= src.localStart {
			return
		}
		opened := r.entries[key{segment: s.ID, kind: outlineKind}]
		if opened == nil {
			if opened = r.newOutline(s.Segment); !r.prefetch(opened) {
				return
			}
		}
		if opened.outline != nil {
			left = r.prefetchPieces(opened, opened.outline.marks.floor(at.next), left, window)
		} else {
			opened.window = left
			left -= int(s.Size/r.o.PieceBytes) + 1
		}
	}
}

// isLoaded reports whether the piece that holds an offset is in memory.
func (r *Reader) isLoaded(src source, offset int64) bool {
	s, ok := src.view.Find(src.history, offset)
	if !ok {
		return false
	}
	opened := r.entries[key{segment: s.ID, kind: outlineKind}]
	if opened == nil || opened.outline == nil {
		return false
	}
	m := opened.outline.marks
	e := r.entries[key{s.ID, pieceKind, m[m.floor(offset)].position}]
	return e != nil && e.piece != nil
}

// prefetchPieces loads up to n pieces from mark i on, and returns how many may follow in the next segment.
func (r *Reader) prefetchPieces(opened *entry, i, n, window int) int {
	for m := opened.outline.marks; n > 0 && i < len(m); i, n = i+1, n-1 {
		e := r.entries[key{opened.segment.ID, pieceKind, m[i].position}]
		if e == nil {
			if e = r.newPiece(opened, i); !r.prefetch(e) {
				return 0
			}
		}
		e.window = max(e.window, window)
	}
	return n
}
