package storage

import (
	"iter"

	"weir/internal/protocol/batch"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// restoreProducersLocked takes the producer state from offset at to offset end, and leaves a snapshot there.
func (l *Log) restoreProducersLocked(segs []*segment.Segment, logStart, at, end int64) error {
	l.mu.snapshots.floor = logStart
	if err := l.removeSnapshotsLocked(func(offset int64) bool { return offset <= logStart || offset > end }); err != nil {
		return err
	}
	if at != end {
		if err := l.rebuildProducersLocked(segs, end); err != nil {
			return err
		}
	}
	l.mu.producers.Release(logStart) // recovery replays whole segments, also below the log start
	l.snapshotLocked(end)
	return nil
}

// rebuildProducersLocked loads the newest snapshot and applies the batches between it and end.
func (l *Log) rebuildProducersLocked(segs []*segment.Segment, end int64) error {
	from, producers, err := l.readSnapshotLocked()
	if err != nil {
		return err
	}
	l.mu.producers.Load(producers, l.nowMs())
	l.mu.snapshots.loaded = from
	for s, start := range segmentsBetween(segs, from, end) {
		l.mu.producers.DropExpired(l.nowMs()) // or each snapshot would hold every producer that the log has had
		l.snapshotLocked(start)               // as at the roll, so that no later rebuild reads more than one segment
		for e, err := range batchesBetween(s, start, end) {
			if err == nil {
				err = l.replayOne(e, nil)
			}
			if err != nil {
				return l.segmentError(l.Dir(), "load producers", s, start, err)
			}
		}
	}
	return nil
}

// producersUnchangedLocked reports whether no batch from offset on has a producer id, so that the state there is the current one.
func (l *Log) producersUnchangedLocked(offset int64) bool {
	if l.mu.producers.LastOffset() >= offset {
		return false
	}
	// The state has seen every batch after its snapshot. Only earlier ones have to be read.
	seen := l.mu.snapshots.loaded
	v := &l.mu.view
	if offset < seen && v.floor(seen-1) > v.floor(offset) {
		return false // a rebuild reads less
	}
	for s, start := range segmentsBetween(v.segments, offset, seen) {
		for e, err := range batchesBetween(s, start, seen) {
			if err != nil {
				l.logger.Warn("cannot read the batches to truncate; rebuilding the producer state", "partition", l.name, "err", err)
				return false
			}
			if b, ok := e.Batch(); ok && b.HasProducerID() {
				return false
			}
		}
	}
	return true
}

// resetProducersLocked empties the producer state of a log that restarts at offset start.
func (l *Log) resetProducersLocked(start int64) error {
	l.mu.producers.Load(nil, l.nowMs())
	l.mu.snapshots.floor, l.mu.snapshots.loaded, l.mu.unsyncedSnapshots = start, start, nil
	return l.removeSnapshotsLocked(func(int64) bool { return true })
}

// segmentsBetween yields the segments that may hold offsets in [from, end), each with the first such offset.
func segmentsBetween(segs []*segment.Segment, from, end int64) iter.Seq2[*segment.Segment, int64] {
	return func(yield func(*segment.Segment, int64) bool) {
		v := view{segments: segs}
		for _, s := range segs[v.floor(from):] {
			if start := max(s.BaseOffset(), from); start >= end || !yield(s, start) {
				return
			}
		}
	}
}

// batchesBetween yields the batches of s whose last offset is in [from, end).
func batchesBetween(s *segment.Segment, from, end int64) iter.Seq2[batch.Entry, error] {
	return func(yield func(batch.Entry, error) bool) {
		at, ok, err := s.Position(from)
		if err != nil {
			yield(nil, err)
		}
		if err != nil || !ok {
			return
		}
		for e, err := range s.Batches(at.Pos, s.Size()) {
			if err == nil && e.LastOffset() >= end || !yield(e.Entry, err) {
				return
			}
		}
	}
}

// replayOne applies one batch that is in the log. With a segment it also adds an aborted transaction to that segment's index.
func (l *Log) replayOne(e batch.Entry, s *segment.Segment) error {
	if _, _, err := l.mu.producers.Check(e, producer.Writer{Origin: producer.OriginReplication}); err != nil {
		l.logger.Warn("a batch in the log contradicts its producer's state", "partition", l.name, "lastOffset", e.LastOffset(), "err", err)
		return nil
	}
	return l.applyLocked(e, s)
}

// applyLocked takes written batches into the producer state, and their aborted transactions into the index of s, unless nil.
func (l *Log) applyLocked(records []byte, s *segment.Segment) error {
	return l.mu.producers.Apply(records, func(t producer.Aborted) error {
		if s == nil {
			return nil
		}
		return s.AppendAborted(segment.AbortedTxn(t))
	})
}
