package reader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
)

// OffsetForTimestamp is Replica.OffsetForTimestamp for both tiers. It waits for the store until ctx ends, and returns the cause then.
func (r *Reader) OffsetForTimestamp(
	ctx context.Context, replica *partition.Replica, timestamp int64, currentEpoch int32, i partition.Isolation,
) (storage.TimestampOffset, bool, error) {
	// The local log comes first: what it loses meanwhile is remote afterwards.
	local, ok, localErr := replica.OffsetForTimestamp(timestamp, currentEpoch, i)
	if !continuesRemotely(replica, localErr) {
		return local, ok, localErr
	}
	l, err := r.newLookup(ctx, replica)
	if err != nil {
		return storage.TimestampOffset{}, false, err
	}
	next := l.logStart
	for _, s := range l.spans {
		if s.MaxTimestamp >= timestamp {
			if found, ok, err := l.find(s, next, timestamp); ok || err != nil {
				return found, ok, err
			}
		}
		next = s.Last + 1
	}
	return local, ok, localErr
}

// MaxTimestamp is Replica.MaxTimestamp for both tiers. It waits as OffsetForTimestamp does.
func (r *Reader) MaxTimestamp(
	ctx context.Context, replica *partition.Replica, currentEpoch int32, i partition.Isolation,
) (storage.TimestampOffset, bool, error) {
	best, ok, localErr := replica.MaxTimestamp(currentEpoch, i)
	if !continuesRemotely(replica, localErr) {
		return best, ok, localErr
	}
	l, err := r.newLookup(ctx, replica)
	if err != nil {
		return storage.TimestampOffset{}, false, err
	}
	slices.SortStableFunc(l.spans, func(a, b tier.Span) int { return cmp.Compare(b.MaxTimestamp, a.MaxTimestamp) })
	for _, s := range l.spans {
		if s.MaxTimestamp < best.Timestamp {
			break
		}
		if s.MaxTimestamp == best.Timestamp && ok && s.StartOffset > best.Offset {
			continue
		}
		found, some, err := l.findLargest(s)
		if err != nil {
			return storage.TimestampOffset{}, false, err
		}
		if some && (found.Timestamp > best.Timestamp || found.Timestamp == best.Timestamp && (!ok || found.Offset < best.Offset)) {
			best, ok, localErr = found, true, nil
		}
	}
	return best, ok, localErr
}

// continuesRemotely reports whether a local lookup that ended with err has to go on in the remote tier.
func continuesRemotely(replica *partition.Replica, err error) bool {
	_, notYet := errors.AsType[*partition.OffsetNotAvailableError](err) // only stable offsets are uploaded
	return (err == nil || notYet) && wholelog.HasRemote(replica)
}

// lookup is a search by time below the local log.
type lookup struct {
	r        *Reader
	ctx      context.Context
	src      source
	logStart int64
	spans    []tier.Span
}

func (r *Reader) newLookup(ctx context.Context, replica *partition.Replica) (*lookup, error) {
	src, err := r.sourceOf(replica)
	if err != nil {
		return nil, err
	}
	l := &lookup{r: r, ctx: ctx, src: src, logStart: replica.Log().LogStart()} // after the view, which lacks only what is below it
	for s := range src.view.From(src.history, l.logStart) {
		if s.StartOffset >= src.localStart {
			break
		}
		l.spans = append(l.spans, s)
	}
	return l, nil
}

// await calls try under mu until it no longer reports ErrPending.
func (l *lookup) await(try func() error) error {
	r := l.r
	for {
		r.mu.Lock()
		err := try()
		if !errors.Is(err, wholelog.ErrPending) {
			r.unlock()
			return err
		}
		if r.changed == nil {
			r.changed = make(chan struct{})
		}
		changed := r.changed
		r.unlock()
		if clock.Select(l.ctx, r.o.Clock, changed, r.ctx.Done(), nil) != changed {
			return cmp.Or(context.Cause(l.ctx), context.Canceled)
		}
	}
}

// scan calls visit for the batches from one offset to another, both inclusive, until it returns false.
func (l *lookup) scan(from, last int64, visit func(batch.Entry) bool) error {
	var at place
	for from <= last {
		before := at
		err := l.await(func() (err error) {
			if before.entry != nil {
				l.r.advance(l.src, before)
				before.entry = nil
			}
			if at, err = l.r.locate(l.src, from); err == nil {
				l.r.markUsed(at.entry)
				l.r.release(at.entry)
				at.piece.buffer.retain()
			}
			return err
		})
		if err != nil {
			return err
		}
		more := true
		for i := at.first; more && i < at.end; i++ {
			e := at.piece.batch(i)
			more = e.LastOffset() <= last && visit(e)
		}
		if at.piece.buffer.release(); !more {
			return nil
		}
		from = at.next
	}
	return nil
}

// skip returns the offset of a segment below which no record has the timestamp or a later one, as far as its time index shows.
func (l *lookup) skip(s tier.Span, timestamp int64) (int64, error) {
	var times timeIndex
	err := l.await(func() error {
		opened, err := l.r.open(l.src, s.Segment)
		if err != nil || s.Size <= opened.outline.pieceBytes {
			return err
		}
		e, err := l.r.demand(l.src, key{segment: s.ID, kind: timesKind}, func() *entry { return l.r.newTimes(opened) })
		if err == nil {
			times = e.times
		}
		return err
	})
	if err != nil && !isDamage(err) { // after damage another copy may be readable
		return 0, err
	}
	largest, offset, ok := times.below(timestamp)
	if offset += s.StartOffset; !ok || offset > s.Last {
		return s.StartOffset, nil
	}
	confirmed := false
	err = l.scan(offset, s.Last, func(e batch.Entry) bool {
		confirmed = e.MaxTimestamp() == largest
		return false
	})
	if !confirmed {
		offset = s.StartOffset
	}
	return offset, err
}

// find returns the first record of a segment, from an offset on, that has the timestamp or a later one.
func (l *lookup) find(s tier.Span, from, timestamp int64) (found storage.TimestampOffset, ok bool, err error) {
	start, err := l.skip(s, timestamp)
	if err != nil {
		return found, false, err
	}
	var unreadable error
	err = l.scan(max(start, from), s.Last, func(e batch.Entry) bool {
		if e.MaxTimestamp() >= timestamp {
			found, ok, unreadable = l.findRecord(e, from, timestamp)
		}
		return !ok && unreadable == nil
	})
	if unreadable != nil {
		return found, false, fmt.Errorf("%w: %s: %w", wholelog.ErrUnavailable, describe(s.Segment), unreadable)
	}
	return found, ok, err
}

func (l *lookup) findRecord(e batch.Entry, from, timestamp int64) (storage.TimestampOffset, bool, error) {
	buffers := l.r.o.Buffers.GetFor("a lookup by time in " + l.src.replica.Topic())
	defer l.r.o.Buffers.Put(buffers)
	for record, err := range e.Records(buffers) {
		if err != nil {
			return storage.TimestampOffset{}, false, err
		}
		if record.Timestamp >= timestamp && record.Offset >= from {
			return storage.TimestampOffset{Timestamp: record.Timestamp, Offset: record.Offset, LeaderEpoch: e.LeaderEpoch()}, true, nil
		}
	}
	return storage.TimestampOffset{}, false, nil
}

// findLargest returns the first record with a segment's largest timestamp. As in the local log, it may lie below the log start.
func (l *lookup) findLargest(s tier.Span) (storage.TimestampOffset, bool, error) {
	largest := s.MaxTimestamp
	if !s.Whole() { // an unclean election may have removed that record
		largest = batch.NoTimestamp
		err := l.scan(s.StartOffset, s.Last, func(e batch.Entry) bool {
			largest = max(largest, e.MaxTimestamp())
			return true
		})
		if err != nil {
			return storage.TimestampOffset{}, false, err
		}
	}
	return l.find(s, s.StartOffset, max(largest, 0))
}
