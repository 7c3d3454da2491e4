package storage

import (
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
		p := l.mu.producers
		allExpired := at > end && p.Empty()
		from, producers, err := l.readSnapshotLocked()
		if err != nil {
			return err
		}
		p.Load(producers, l.nowMs())
		// A replay would only bring expired producers back, unless the snapshot holds some: their transactions may have ended since.
		if !allExpired || !p.Empty() {
			if err := l.replayLocked(segs, from, end); err != nil {
				return err
			}
		}
	}
	l.mu.producers.OnLogStart(logStart) // recovery replays whole segments, also below the log start
	l.snapshotLocked(end)
	return nil
}

// resetProducersLocked empties the producer state of a log that restarts at offset start.
func (l *Log) resetProducersLocked(start int64) error {
	l.mu.producers.Load(nil, l.nowMs())
	l.mu.snapshots.floor, l.mu.unsyncedSnapshots = start, nil
	return l.removeSnapshotsLocked(func(int64) bool { return true })
}

// replayLocked applies the batches from offset from that end below end.
func (l *Log) replayLocked(segs []*segment.Segment, from, end int64) error {
	v := view{segments: segs}
	for i := v.floor(from); i < len(segs); i++ {
		s := segs[i]
		start := max(s.BaseOffset(), from)
		if start >= end {
			break
		}
		if i >= len(segs)-2 { // a later truncation most likely ends in one of these
			l.snapshotLocked(start)
		}
		if err := l.replay(s, start, end); err != nil {
			return l.segmentError(l.Dir(), "load producers", s, start, err)
		}
	}
	return nil
}

// replay is replayLocked within one segment.
func (l *Log) replay(s *segment.Segment, start, end int64) error {
	at, ok, err := s.Position(start)
	if err != nil || !ok {
		return err
	}
	for e, err := range s.Batches(at.Pos, s.Size()) {
		if err != nil {
			return err
		}
		if e.LastOffset() >= end {
			return nil
		}
		if err := l.replayOne(e.Entry, nil); err != nil {
			return err
		}
	}
	return nil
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
