package storage

import (
	"errors"
	"math"

	"weir/internal/protocol/batch"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// restoreProducersLocked takes the producer state from offset at to offset end, and leaves a snapshot there. Damage on the
// way is no error: the state stays before it, suspended, until the damage is repaired or deleted.
func (l *Log) restoreProducersLocked(segs []*segment.Segment, logStart, at, end int64) error {
	if err := l.removeSnapshotsLocked(func(offset int64) bool { return offset > end }); err != nil {
		return err
	}
	return l.revisitProducersLocked(segs, logStart, at, end)
}

// revisitProducersLocked is restoreProducersLocked for a log that keeps its batches after end, and their snapshots.
func (l *Log) revisitProducersLocked(segs []*segment.Segment, logStart, at, end int64) error {
	l.mu.snapshots.floor = logStart
	if err := l.removeSnapshotsLocked(func(offset int64) bool { return offset <= logStart }); err != nil {
		return err
	}
	if _, suspended := l.producersSuspendedAt(); suspended || at != end {
		if err := l.rebuildProducersLocked(segs, logStart, end); err != nil {
			return err
		}
	}
	l.mu.producers.Release(logStart) // recovery replays whole segments, also below the log start
	l.snapshotIfRoomLocked(end)
	return nil
}

// rebuildProducersLocked loads the newest snapshot and applies the batches between it and end.
func (l *Log) rebuildProducersLocked(segs []*segment.Segment, logStart, end int64) error {
	from, producers, err := l.readSnapshotLocked(end)
	if err != nil {
		return err
	}
	if first := end; producers == nil {
		if len(segs) > 0 {
			first = segs[0].BaseOffset()
		}
		l.missHeadStateLocked(logStart, first)
	}
	l.mu.producers.Load(producers, l.producerExpiryMs(0))
	l.mu.snapshots.loaded = from
	if len(segs) > 0 && from < end {
		v := &view{segments: segs, logStart: logStart, logEnd: end, activeEnd: segs[len(segs)-1].Size()}
		if w, err := l.replayLocked(v, from); err != nil {
			err = w.place("load producers", err)
			l.suspendProducersLocked(w.offset(), err)
			if errors.As(err, new(*CorruptError)) {
				return nil
			}
			return err
		}
	}
	l.suspendedAt.Store(nil)
	return nil
}

// producerExpiryMs returns the time by which a rebuild forgets producers. A starting node does not trust its clock yet,
// but the newest timestamp replayed shows that so much time has passed.
func (l *Log) producerExpiryMs(newestMs int64) int64 {
	if l.deletionTime == nil {
		return l.nowMs()
	}
	return min(l.nowMs(), max(l.deletionTime().UnixMilli(), newestMs))
}

// replayLocked applies the batches from an offset on, and returns the walk that has read them.
func (l *Log) replayLocked(v *view, from int64) (*walk, error) {
	unindexed, _ := l.producersSuspendedAt()
	w, err := l.walkFrom(v, from)
	var newestMs int64
	for err == nil && w.offset() < v.logEnd {
		l.mu.producers.DropExpired(l.producerExpiryMs(newestMs)) // or each snapshot would hold every producer that the log has had
		l.snapshotIfRoomLocked(w.offset())                       // as at the roll, so that no later rebuild reads more than one segment
		err = w.finishSegment(v, func(e segment.Entry) error {
			if e.LastOffset() >= v.logEnd {
				return errStop
			}
			newestMs = max(newestMs, e.MaxTimestamp())
			if e.LastOffset() < unindexed {
				return l.replayOne(e.Entry, nil)
			}
			return l.replayUnindexed(e.Entry, w.seg)
		})
		if errors.Is(err, errStop) || err == nil && w.i+1 == len(v.segments) {
			return w, nil
		}
		if err == nil {
			err = w.enter(v, w.i+1)
		}
	}
	return w, err
}

// replayUnindexed applies a batch that may have been appended while the state was suspended, and so lacks its index entry.
func (l *Log) replayUnindexed(e batch.Entry, s *segment.Segment) error {
	if b, ok := e.Batch(); !ok || !b.IsControl() {
		return l.replayOne(e, nil)
	}
	later, _, err := s.Aborted(e.LastOffset(), math.MaxInt64)
	if errors.As(err, new(*segment.CorruptIndexError)) {
		l.suspect(s.BaseOffset()) // its rebuild adds the entry
	} else if err != nil {
		return err
	}
	if err != nil || len(later) > 0 {
		s = nil
	}
	return l.replayOne(e, s)
}

// suspendProducersLocked stops the producer state at an offset, whose batch cannot be read.
func (l *Log) suspendProducersLocked(at int64, cause error) {
	l.mu.producers.Suspend(at, cause)
	if before := l.suspendedAt.Swap(&at); before == nil || *before != at {
		l.logger.Error("cannot rebuild the producer state; idempotent writes and read_committed wait for the repair",
			"partition", l.name, "offset", at, "err", cause)
	}
}

// producersSuspendedAt returns the offset from which batches are missing from the producer state, and may be missing from the
// transaction indexes. It is math.MaxInt64 if the state is complete.
func (l *Log) producersSuspendedAt() (offset int64, suspended bool) {
	if at := l.suspendedAt.Load(); at != nil {
		return *at, true
	}
	return math.MaxInt64, false
}

func (l *Log) resumeProducers() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resumeProducersLocked()
}

// resumeProducersLocked tries to complete a suspended producer state.
func (l *Log) resumeProducersLocked() {
	v := &l.mu.view
	at, suspended := l.producersSuspendedAt()
	if !suspended || v.gone != nil {
		return
	}
	if err := l.restoreProducersLocked(v.segments, v.logStart, at, v.logEnd); err != nil {
		l.logger.Warn("cannot complete the producer state; retrying", "partition", l.name, "err", err)
		l.suspect(v.active().BaseOffset()) // its examination comes back here
	} else if _, still := l.producersSuspendedAt(); !still {
		l.logger.Info("rebuilt the producer state", "partition", l.name, "from", at)
	}
	l.mu.producers.Release(v.hw)
	l.updateUnstableLocked()
	l.publishLocked()
}

// producersUnchangedLocked reports whether no batch from offset on has a producer id, so that the state there is the current one.
func (l *Log) producersUnchangedLocked(offset int64) bool {
	if l.mu.producers.LastOffset() >= offset {
		return false
	}
	// The state has seen every batch after its snapshot. Only earlier ones have to be read.
	seen := l.mu.snapshots.loaded
	v := l.mu.view
	if offset >= seen {
		return true
	}
	if v.floor(seen-1) > v.floor(offset) {
		return false // a rebuild reads less
	}
	v.logStart = min(v.logStart, offset)
	unchanged := true
	_, err := l.walkRange(&v, offset, seen, func(e segment.Entry) error {
		if b, ok := e.Batch(); ok && b.HasProducerID() {
			unchanged = false
			return errStop
		}
		return nil
	})
	if err != nil {
		l.logger.Warn("cannot read the batches to truncate; rebuilding the producer state", "partition", l.name, "err", err)
	}
	return unchanged && err == nil
}

// resetProducersLocked empties the producer state of a log that restarts at offset start.
func (l *Log) resetProducersLocked(start int64) error {
	l.mu.producers.Load(nil, l.nowMs())
	l.suspendedAt.Store(nil)
	l.headStateLost.Store(false)
	l.mu.snapshots.floor, l.mu.snapshots.loaded, l.mu.unsyncedSnapshots = start, start, nil
	return l.removeSnapshotsLocked(func(int64) bool { return true })
}

// replayUnchecked is replayOne for a batch of s, after offset next-1, whose CRC nobody has checked.
func (l *Log) replayUnchecked(e segment.Entry, s *segment.Segment, next int64) error {
	_, suspended := l.producersSuspendedAt()
	if b, ok := e.Batch(); ok && b.ProducerID() != batch.NoProducerID && !suspended && !e.CheckCRC() {
		err := &segment.CorruptError{File: s.LogPath(), Pos: e.Pos, Reason: "the CRC is wrong"}
		l.suspendProducersLocked(next, l.segmentError(l.Dir(), "load producers", s, next, err))
	}
	return l.replayOne(e.Entry, nil)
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
