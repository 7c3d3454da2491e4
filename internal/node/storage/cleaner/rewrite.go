package cleaner

import (
	"errors"
	"fmt"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// rewriter is the second half of a run: it passes the sources through the sieve into new segments.
type rewriter struct {
	*run
	pass       *storage.Pass
	sieve      sieve
	roles      roles
	oldUntilMs int64
	filter     batch.Filter // reused, because a new one allocates
	current    traits       // of the batch in the filter

	out         *segment.Segment // the unfinished segment
	pending     []byte           // batches not yet appended to out
	pendingLast int64            // their last offset
}

func newRewriter(r *run, pass *storage.Pass, sources []source, aborts abortList) *rewriter {
	w := &rewriter{
		run: r, pass: pass, roles: newRoles(aborts), oldUntilMs: oldUntilMs(sources, r.backlog.dirty, r.topic.DeleteRetentionMs),
		sieve: sieve{
			nowMs: r.nowMs, retentionMs: r.topic.DeleteRetentionMs, frontier: r.end, limit: r.backlog.limit,
			newest: r.keys, producers: r.producers, dirty: r.backlog.dirty,
			fetched: r.c.Fetched(), epochs: r.c.Epochs(),
		},
		pending: make([]byte, 0, min(int64(max(r.cfg.IOBufferBytes, 0))+paceBytes, r.backlog.cleanBytes+r.backlog.readyBytes)),
	}
	if r.topic.HoldsTombstones {
		w.sieve.fetched = 0 // restored groups may have read nothing yet
	}
	w.filter = batch.Filter{Keep: w.keep, HorizonMs: w.sieve.horizon(r.stampMs)}
	return w
}

// replace writes one new segment and puts it in the place of the sources.
func (w *rewriter) replace(sources []source) (err error) {
	if w.out, err = w.c.Create(sources[0].base); err != nil {
		return err
	}
	if err := w.fill(sources); err != nil {
		return errors.Join(err, w.c.Discard(w.out))
	}
	old := make([]*segment.Segment, len(sources))
	for i, s := range sources {
		old[i] = s.seg
	}
	return w.c.Replace(old, w.out, sources[len(sources)-1].modifiedMs)
}

func (w *rewriter) fill(sources []source) error {
	for _, s := range sources {
		if err := w.copySource(&s); err != nil {
			return err
		}
	}
	if err := w.pass.Confirm(); err != nil {
		return err
	}
	if err := w.flush(); err != nil {
		return err
	}
	return w.pace()
}

func (w *rewriter) copySource(s *source) error {
	learned := w.learned[s.seg]
	var seen fingerprint
	err := w.pass.Read(s.seg, func(e segment.Entry) error {
		if learned != nil && learned.covers(e) {
			seen.add(e)
		}
		return w.copyBatch(s, e)
	})
	if err == nil && learned != nil && seen != *learned {
		return fmt.Errorf("%w: offsets in %s differ between two reads", storage.ErrCompactionAborted, s.seg.LogPath())
	}
	return err
}

// copyBatch writes what stays of a batch, with its transaction index entry.
func (w *rewriter) copyBatch(from *source, e segment.Entry) error {
	kept, abort, err := w.sift(e.Entry, from.modifiedMs <= w.oldUntilMs)
	if err != nil {
		return w.damaged(from.seg, e.Pos, e.LastOffset(), err.Error())
	}
	w.bytesRead += int64(e.Len())
	w.bytesWritten += int64(len(kept.Bytes))
	w.messagesRead += int64(kept.Read)
	w.messagesWritten += int64(kept.Kept)
	if abort != nil {
		if err := w.out.AppendAborted(*abort); err != nil {
			return w.c.Error(w.out, abort.LastOffset, err)
		}
	}
	if kept.Bytes == nil {
		return nil
	}
	w.pending, w.pendingLast = append(w.pending, kept.Bytes...), kept.Bytes.LastOffset()
	if len(w.pending) < w.cfg.IOBufferBytes {
		return nil
	}
	return w.flush()
}

// sift applies the rules to a batch. An error means that its records are unreadable.
func (w *rewriter) sift(e batch.Entry, oldSegment bool) (batch.Filtered, *segment.AbortedTxn, error) {
	control, err := controlTypeOf(e, w.scratch)
	if err != nil {
		return batch.Filtered{}, nil, err
	}
	role, abort := w.roles.next(e, control)
	w.current = w.sieve.traits(e, role, oldSegment)
	w.filter.Empty, w.filter.Marker = w.sieve.keepsHeader(e, role), role == markerUnused
	if n := w.sieve.supersededWhole(w.current, e); n > 0 {
		return batch.Filtered{Bytes: w.filter.Remnant(e), Read: n}, abort, nil
	}
	kept, err := w.filter.Apply(e, w.scratch)
	return kept, abort, err
}

// keep is the filter's callback for the records of the current batch.
func (w *rewriter) keep(r *batch.Record) bool {
	f := w.sieve.fate(w.current, r)
	if f == removedUnkeyed {
		w.unkeyed++
	}
	return f == stays
}

func (w *rewriter) flush() error {
	if err := w.c.TakeSpace(len(w.pending)); err != nil {
		return err
	}
	if w.isEarly {
		if err := w.c.CheckEarlyOutput(w.out.Size() + int64(len(w.pending))); err != nil {
			return err
		}
	}
	_, err := w.out.Append(w.pending, w.pendingLast)
	w.unpaid += len(w.pending)
	w.pending = w.pending[:0]
	return w.c.Error(w.out, w.pendingLast, err)
}
