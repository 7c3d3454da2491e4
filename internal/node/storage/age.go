package storage

import (
	"errors"
	"math"

	"weir/internal/node/storage/segment"
)

// Producers choose the timestamps, and a replay has old ones. So a segment expires only when its arrival is old too.
// That is the modification time of its log file. Whatever rewrites the file keeps that time, and a copy gets it from
// its source. If that fails, the file is merely younger, and its records stay longer.

// Arrival says when copied records reached their partition. The zero value says that they arrive now.
type Arrival struct {
	SegmentBase int64 // of the source's segment
	TimeMs      int64 // of the last record in that segment
}

// FindArrival returns the arrival of the records that were read, or the zero value if their file cannot tell.
func (r *ReadResult) FindArrival() Arrival {
	if r.segment == nil {
		return Arrival{}
	}
	timeMs, err := r.segment.LastModifiedMs()
	if err != nil { // retention or compaction has removed it since
		return Arrival{}
	}
	return Arrival{SegmentBase: r.SegmentBase, TimeMs: timeMs}
}

// rollWithSourceLocked starts a segment where the source of a copy does. Otherwise the records before would take the
// later arrival.
func (l *Log) rollWithSourceLocked(a Arrival) error {
	v := &l.draft
	if a.TimeMs <= 0 || a.SegmentBase < v.logEnd || v.activeEnd == 0 || !l.cfg.Load().ExpiresByTime() {
		return nil
	}
	return l.rollLocked(v.logEnd, "as the source")
}

// backdateLocked gives the active segment the arrival of the records that it has just taken.
func (l *Log) backdateLocked(a Arrival) {
	if a.TimeMs <= 0 || a.TimeMs >= l.clock.Now().UnixMilli() {
		return
	}
	err := l.draft.active().SetLastModifiedMs(a.TimeMs)
	if err != nil && !l.retention.backdatingFails {
		l.logger.Warn("cannot set the modification time of a segment; its retention counts from now",
			"partition", l.name, "err", err)
	}
	l.retention.backdatingFails = err != nil
}

// segmentExpired reports whether the records of segment i have outlasted retention.ms.
func (v *view) segmentExpired(i int, now retentionTimes, retentionMs int64) (bool, error) {
	s, end := v.segments[i], v.nextOffset(i)
	nowMs := now.forRecordsBelow(end)
	old, err := hasOldTimestamps(s, nowMs, retentionMs)
	// The monotonic clock overrules a file time that a wrong clock or a failed append has raised.
	if !old || end <= now.agedEnd || end <= v.logStart {
		return old, err
	}
	arrivedMs, err := v.findArrivalMs(i)
	return err == nil && nowMs-arrivedMs > retentionMs, err
}

// findArrivalMs returns a time by which all records of segment i had arrived. If another program has removed its file,
// a later one tells, because other replicas may still have those records.
func (v *view) findArrivalMs(i int) (int64, error) {
	for _, s := range v.segments[i:] {
		arrivedMs, err := s.LastModifiedMs()
		if !errors.Is(err, segment.ErrMissing) {
			return arrivedMs, err
		}
	}
	return math.MaxInt64, nil
}

// hasOldTimestamps reports whether all timestamps of a segment are older than limit. The time index alone can only
// deny it.
func hasOldTimestamps(s *segment.Segment, nowMs, limit int64) (bool, error) {
	if t, err := s.LargestTimestamp(); err != nil || t.Timestamp >= 0 && nowMs-t.Timestamp <= limit {
		return false, err
	}
	ts, err := retentionTimestamp(s)
	return err == nil && nowMs-ts > limit, err
}

// retentionTimestamp returns the largest timestamp of a segment or, if its records have none, its arrival.
func retentionTimestamp(s *segment.Segment) (int64, error) {
	ts, err := s.RetentionTimestamp()
	if err == nil && ts < 0 {
		return s.LastModifiedMs()
	}
	return ts, err
}

// rollLate closes an active segment that only its arrival keeps. Appends roll by timestamps, which may stand still,
// and each of them would renew the retention of all records before it.
func (l *Log) rollLate(nowMs int64) error {
	err := l.rollIf("old timestamps", func(v *view) (bool, error) { return l.isLateLocked(v, nowMs), nil })
	if diskFull(err) { // the next run retries
		return nil
	}
	return err
}

// isLateLocked reports whether rollLate is due. It leaves it to reads and appends to report an unreadable segment.
func (l *Log) isLateLocked(v *view, nowMs int64) bool {
	cfg, active := l.cfg.Load(), v.active()
	if !cfg.ExpiresByTime() || cfg.CleanupSuspended || cfg.IsCopy || v.activeEnd == 0 {
		return false
	}
	predatesOpen := active.BaseOffset() < l.prefix.endAtOpen // so its creation time is unknown
	if !predatesOpen && nowMs-active.CreatedMs() <= min(cfg.SegmentMs, cfg.RetentionMs) {
		return false
	}
	largest, err := active.LargestTimestamp()
	if err != nil || largest.Timestamp < 0 || nowMs-largest.Timestamp <= cfg.RetentionMs {
		return false
	}
	arrivedMs, err := active.LastModifiedMs()
	return err == nil && nowMs-arrivedMs <= cfg.RetentionMs
}
