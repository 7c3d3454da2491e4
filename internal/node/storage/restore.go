package storage

import (
	"errors"
	"math"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// restoreLocked takes the producer state from offset at to offset end, and leaves a snapshot there. Damage on the
// way is no error: the state stays before it, suspended, until the damage is repaired or deleted.
func (ps *Producers) restoreLocked(segs []*segment.Segment, logStart, at, end int64) error {
	if err := ps.removeSnapshotsLocked(func(offset int64) bool { return offset > end }); err != nil {
		return err
	}
	return ps.revisitLocked(segs, logStart, at, end)
}

// revisitLocked is restoreLocked for a log that keeps its batches after end, and their snapshots.
func (ps *Producers) revisitLocked(segs []*segment.Segment, logStart, at, end int64) error {
	ps.snapshots.floor = logStart
	if err := ps.removeSnapshotsLocked(func(offset int64) bool { return offset <= logStart }); err != nil {
		return err
	}
	if _, suspended := ps.health.producersSuspendedAt(); suspended || at != end {
		if err := ps.rebuildLocked(segs, logStart, end); err != nil {
			return err
		}
	}
	ps.state.Release(logStart) // recovery replays whole segments, also below the log start
	ps.snapshotIfRoomLocked(end)
	return nil
}

// rebuildLocked loads the newest snapshot and applies the batches between it and end.
func (ps *Producers) rebuildLocked(segs []*segment.Segment, logStart, end int64) error {
	from, producers, err := ps.readSnapshotLocked(end)
	if err != nil {
		return err
	}
	if first := end; producers == nil {
		if len(segs) > 0 {
			first = segs[0].BaseOffset()
		}
		ps.lacksBase = ps.noteMissingBaseLocked(logStart, first)
	}
	ps.loadLocked(producers, from)
	from, err = ps.skipToPointLocked(from, end)
	if err != nil {
		return err
	}
	if len(segs) > 0 && from < end {
		v := &view{segments: segs, logStart: logStart, logEnd: end, activeEnd: segs[len(segs)-1].Size()}
		if w, err := ps.replayLocked(v, from); err != nil {
			err = w.place("load producers", err)
			ps.suspendLocked(w.offset(), err)
			if errors.As(err, new(*CorruptError)) {
				return nil
			}
			return err
		}
	}
	ps.health.suspendedAt.Store(nil)
	return nil
}

// expiryMs returns the time by which a rebuild forgets producers. A starting node does not trust its clock yet,
// but the newest timestamp replayed shows that so much time has passed.
func (ps *Producers) expiryMs(newestMs int64) int64 {
	if ps.deletionTime == nil {
		return ps.clock.Now().UnixMilli()
	}
	return min(ps.clock.Now().UnixMilli(), max(ps.deletionTime().UnixMilli(), newestMs))
}

// replayLocked applies the batches from an offset on, and returns the walk that has read them.
func (ps *Producers) replayLocked(v *view, from int64) (*walk, error) {
	unindexed, _ := ps.health.producersSuspendedAt()
	w, err := ps.local.walkFrom(v, from)
	var newestMs int64
	for err == nil && w.offset() < v.logEnd {
		ps.state.DropExpired(ps.expiryMs(newestMs)) // or each snapshot would hold every producer that the log has had
		ps.snapshotIfRoomLocked(w.offset())         // as at the roll, so that no later rebuild reads more than one segment
		err = w.finishSegment(v, func(e segment.Entry) error {
			if e.LastOffset() >= v.logEnd {
				return errStop
			}
			newestMs = max(newestMs, e.MaxTimestamp())
			if e.LastOffset() < unindexed {
				return ps.replayOne(e.Entry, nil)
			}
			return ps.replayUnindexed(e.Entry, w.seg)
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
func (ps *Producers) replayUnindexed(e batch.Entry, s *segment.Segment) error {
	if b, ok := e.Batch(); !ok || !b.IsControl() {
		return ps.replayOne(e, nil)
	}
	later, _, err := s.Aborted(e.LastOffset(), math.MaxInt64)
	if errors.As(err, new(*segment.CorruptIndexError)) {
		ps.health.suspect(s.BaseOffset()) // its rebuild adds the entry
	} else if err != nil {
		return err
	}
	if err != nil || len(later) > 0 {
		s = nil
	}
	return ps.replayOne(e, s)
}

// suspendLocked stops the producer state at an offset, whose batch cannot be read.
func (ps *Producers) suspendLocked(at int64, cause error) {
	ps.state.Suspend(at, cause)
	if before := ps.health.suspendedAt.Swap(&at); before == nil || *before != at {
		ps.logger.Error("cannot rebuild the producer state; idempotent writes and read_committed wait for the repair",
			"partition", ps.name, "offset", at, "err", cause)
	}
}

// resumeLocked tries to complete a suspended producer state, and reports whether v has to be published again.
func (ps *Producers) resumeLocked(v *view) bool {
	at, suspended := ps.health.producersSuspendedAt()
	if !suspended || v.gone != nil {
		return false
	}
	if err := ps.restoreLocked(v.segments, v.logStart, at, v.logEnd); err != nil {
		ps.logger.Warn("cannot complete the producer state; retrying", "partition", ps.name, "err", err)
		ps.health.suspect(v.active().BaseOffset()) // its examination comes back here
	} else if _, still := ps.health.producersSuspendedAt(); !still {
		ps.logger.Info("rebuilt the producer state", "partition", ps.name, "from", at)
	}
	return true
}

// unchangedLocked reports whether no batch from offset on has a producer id, so that the state there is the current one.
func (ps *Producers) unchangedLocked(offset int64) bool {
	if ps.state.LastOffset() >= offset {
		return false
	}
	// The state has seen every batch after its snapshot. Only earlier ones have to be read.
	seen := ps.snapshots.loaded
	v := *ps.view.Load()
	if offset >= seen {
		return true
	}
	if v.floor(seen-1) > v.floor(offset) {
		return false // a rebuild reads less
	}
	v.logStart = min(v.logStart, offset)
	unchanged := true
	_, err := ps.local.walkRange(&v, offset, seen, func(e segment.Entry) error {
		if b, ok := e.Batch(); ok && b.HasProducerID() {
			unchanged = false
			return errStop
		}
		return nil
	})
	if err != nil {
		ps.logger.Warn("cannot read the batches to truncate; rebuilding the producer state", "partition", ps.name, "err", err)
	}
	return unchanged && err == nil
}

// resetLocked empties the producer state of a log that restarts at offset start.
func (ps *Producers) resetLocked(start int64) error {
	ps.loadLocked(nil, start)
	ps.health.suspendedAt.Store(nil)
	ps.baseLost.Store(false)
	ps.snapshots.floor = start
	return ps.removeSnapshotsLocked(func(int64) bool { return true })
}

// replayOne applies one batch that is in the log. With a segment it also adds an aborted transaction to that segment's index.
func (ps *Producers) replayOne(e batch.Entry, s *segment.Segment) error {
	if _, _, err := ps.state.Check(e, producer.Writer{Origin: producer.OriginReplication}); err != nil {
		ps.logger.Warn("a batch in the log contradicts its producer's state", "partition", ps.name, "lastOffset", e.LastOffset(), "err", err)
		return nil
	}
	return ps.applyLocked(e, s)
}

// applyLocked takes written batches into the producer state, and their aborted transactions into the index of s, unless nil.
func (ps *Producers) applyLocked(records []byte, s *segment.Segment) error {
	return ps.state.Apply(records, func(t producer.Aborted) error {
		if s == nil {
			return nil
		}
		return s.AppendAborted(segment.AbortedTxn(t))
	})
}
