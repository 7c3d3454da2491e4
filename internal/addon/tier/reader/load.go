package reader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/store"
	"weir/internal/common/base/notice"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
)

// maxBatchBytes bounds what a damaged length can make the reader allocate, unless the cache is larger.
const maxBatchBytes = 128 << 20

// damageError is an object that is missing, or whose content is wrong.
type damageError struct {
	part string
	err  error
}

func (e *damageError) Error() string {
	if errors.Is(e.err, store.ErrNotFound) {
		return fmt.Sprintf("missing %s: %v", e.part, e.err)
	}
	return fmt.Sprintf("damaged %s: %v", e.part, e.err)
}

func (e *damageError) Unwrap() []error { return []error{e.err, storage.ErrNoCopy} }

// classify tells damage from a store that fails.
func classify(part string, err error) error {
	if errors.Is(err, archive.ErrCorrupt) || errors.Is(err, store.ErrNotFound) {
		return &damageError{part, err}
	}
	return err
}

func isDamage(err error) bool {
	_, is := errors.AsType[*damageError](err)
	return is
}

// outline is an opened segment. Only marks and rest change.
type outline struct {
	remote     *archive.Remote
	pieceBytes int64
	marks      marks
	rest       *remainder // of the piece that was finished last
}

func (r *Reader) newOutline(s *tier.Segment) *entry {
	e := &entry{key: key{segment: s.ID, kind: outlineKind}, segment: s}
	e.size = indexEstimate(s)
	e.load = func(ctx context.Context) (content, error) {
		remote, err := r.o.Archive.Open(ctx, s)
		if err != nil {
			return content{}, classify("manifest", err)
		}
		o := &outline{remote: remote, pieceBytes: roundUp(r.o.PieceBytes, remote.ChunkBytes())}
		var index []byte
		if s.Size > o.pieceBytes {
			if index, err = r.loadHints(ctx, s, remote, archive.OffsetIndex, "offset index"); err != nil {
				return content{}, err
			}
		}
		if o.marks, err = parseMarks(s, index, o.pieceBytes, remote.ChunkBytes() > 1); err != nil {
			r.report(s, &damageError{"offset index", err})
		}
		const markBytes = 32
		return content{outline: o, size: remote.Memory() + markBytes*(s.Size/o.pieceBytes+1)}, nil
	}
	return e
}

// indexEstimate is the size of an index with an entry for every 4 KiB.
func indexEstimate(s *tier.Segment) int64 { return entryOverhead + s.Size/4096*timeEntryLen }

// loadHints reads an index without which reads are only slower, and returns nothing if it is damaged.
func (r *Reader) loadHints(ctx context.Context, s *tier.Segment, remote *archive.Remote, which archive.IndexKind, name string) ([]byte, error) {
	index, err := remote.Index(ctx, which)
	if err = classify(name, err); isDamage(err) {
		r.report(s, err)
		return nil, nil
	}
	return index, err
}

// newPiece returns the entry of the piece that begins at mark i of an opened segment.
func (r *Reader) newPiece(opened *entry, i int) *entry {
	s, o := opened.segment, opened.outline
	m, end := o.marks[i], s.Size
	if i+1 < len(o.marks) {
		end = o.marks[i+1].position
	}
	n := max(min(end-m.position, 2*o.pieceBytes), m.need)
	n = min(n+peekLen, s.Size-m.position)
	e := &entry{key: key{s.ID, pieceKind, m.position}, segment: s, parent: opened}
	e.size = n
	if o.remote.ChunkBytes() > 1 {
		e.rest = &remainder{position: m.position + max(n-peekLen, 0), done: make(chan struct{})}
	}
	before := r.findRemainder(opened, i)
	e.load = func(ctx context.Context) (_ content, err error) {
		buf := r.pool.get(n) // a failed load leaves it to the garbage collector
		var data, rest []byte
		if e.rest == nil {
			data, err = o.remote.ReadLog(ctx, m.position, n, buf.bytes)
		} else {
			data, err = r.readChunks(ctx, o.remote, m.position, n, before, e.rest, buf.bytes)
			rest = e.rest.data
		}
		if err != nil {
			return content{}, classify("log", err)
		}
		p, err := parsePiece(s, m, data)
		if err != nil {
			return content{}, err
		}
		p.buffer = buf
		return content{piece: p, size: int64(cap(data) + cap(rest) + 4*cap(p.starts))}, nil
	}
	return e
}

func (r *Reader) newTimes(opened *entry) *entry {
	s, remote := opened.segment, opened.outline.remote
	e := &entry{key: key{segment: s.ID, kind: timesKind}, segment: s, parent: opened}
	e.size = indexEstimate(s)
	e.load = func(ctx context.Context) (content, error) {
		index, err := r.loadHints(ctx, s, remote, archive.TimeIndex, "time index")
		return content{times: parseTimes(s, index), size: int64(cap(index))}, err
	}
	return e
}

func (r *Reader) newAborts(s *tier.Segment) *entry {
	e := &entry{key: key{segment: s.ID, kind: abortsKind}, segment: s}
	e.size = indexEstimate(s)
	e.load = func(ctx context.Context) (content, error) {
		remote, err := r.o.Archive.Open(ctx, s)
		if err != nil {
			return content{}, classify("manifest", err)
		}
		index, err := remote.Index(ctx, archive.TxnIndex)
		if err != nil {
			return content{}, classify("transaction index", err)
		}
		list, err := parseAborts(s, index)
		if err != nil {
			return content{}, &damageError{"transaction index", err}
		}
		return content{aborts: list, size: int64(len(index))}, nil
	}
	return e
}

// adopt draws the conclusions from a load that has just ended. mu is held.
func (r *Reader) adopt(e *entry, err error, now time.Time) {
	if e.key.kind == pieceKind {
		err = r.adoptPiece(e, err)
	}
	if err != nil {
		e.err = fmt.Errorf("%w: %s: %w", wholelog.ErrUnavailable, describe(e.segment), err)
		e.heldUntil = now.Add(r.o.Backoff)
		if e.asker == nil { // the reader finds out for itself, without a backoff
			r.remove(e)
		} else if r.ctx.Err() == nil {
			r.report(e.segment, err)
		}
	} else if e.outline != nil {
		r.prefetchPieces(e, 0, e.window, e.window)
	}
}

// adoptPiece corrects a segment's marks, and returns the error that remains.
func (r *Reader) adoptPiece(e *entry, err error) error {
	o, position := e.parent.outline, e.key.position
	if err == nil {
		o.marks = o.marks.learn(position, e.piece, e.segment.Size)
		return nil
	}
	long, isLong := errors.AsType[*longBatchError](err)
	if isLong && long.size > max(maxBatchBytes, r.o.CacheBytes) {
		return &damageError{"log", fmt.Errorf("batch at position %d: %w", position, err)}
	}
	if !isLong && !errors.Is(err, errFalseHint) {
		return err
	}
	if i := o.marks.at(position); i < len(o.marks) && o.marks[i].position == position {
		if isLong {
			o.marks[i].need = long.size
		} else if o.marks[i].hint {
			o.marks = slices.Delete(o.marks, i, i+1)
		}
	}
	e.asker = nil
	r.remove(e)
	return nil
}

// describe names a segment as the names of its objects do.
func describe(s *tier.Segment) string {
	return fmt.Sprintf("segment %020d-%s of %s", s.StartOffset, s.ID, s.Partition)
}

func (r *Reader) report(s *tier.Segment, err error) {
	kind := notice.RemoteReadFailed
	if isDamage(err) {
		kind = notice.RemoteSegmentDamaged
	}
	notice.Report(r.o.Logger, kind, s.Partition.Topic,
		"partition", s.Partition.Index, "segment", fmt.Sprintf("%020d-%s", s.StartOffset, s.ID), "cause", err.Error())
}
