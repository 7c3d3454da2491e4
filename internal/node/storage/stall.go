package storage

import (
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/storage/segment"
)

// Stall is why retention or compaction of a log cannot make progress, and where.
type Stall struct {
	Kind        notice.Kind
	Reason      string
	Offset      int64
	TimestampMs int64 // that lies in the future
}

const (
	stallUncommitted = "retention and compaction wait for the high watermark, which does not advance; " +
		"check that the partition has a leader and min.insync.replicas in-sync replicas"
	stallTransaction = "compaction waits for an open transaction; weir transactions find-hanging lists those that will never end"
	stallRetention   = "retention.ms deletes nothing until it has passed after a future timestamp; " +
		"retention.bytes and weir delete-records still work"
	stallMinLag = "compaction waits for min.compaction.lag.ms after a record with a timestamp in the future"
)

// CleanupStall reports what keeps segments from being deleted or compacted. It takes no lock of the log.
func (l *Log) CleanupStall(now time.Time) (Stall, bool) {
	v, cfg := l.view.Load(), l.cfg.Load()
	if v.gone != nil {
		return Stall{}, false
	}
	deletes := cfg.CleanupDelete && !cfg.CleanupSuspended && !cfg.IsCopy
	active, closed := v.active().BaseOffset(), v.segments[:len(v.segments)-1]
	switch {
	case len(closed) == 0:
	case v.hw < active && (cfg.Compacts() || deletes && (cfg.RetentionMs >= 0 || cfg.RetentionBytes >= 0)):
		return Stall{Kind: notice.RetentionBlocked, Reason: stallUncommitted, Offset: v.hw}, true
	case cfg.Compacts() && v.unstable >= 0 && v.unstable < active:
		return Stall{Kind: notice.RetentionBlocked, Reason: stallTransaction, Offset: v.unstable}, true
	}
	if deletes && cfg.RetentionMs >= 0 && !cfg.RemoteStorage {
		if stall, ok := findFuture(v.listNextToExpire(now, cfg.RetentionMs), now, stallRetention); ok {
			return stall, true
		}
	}
	if cfg.Compacts() && cfg.MinCompactionLagMs > 0 {
		return findFuture(closed, now, stallMinLag)
	}
	return Stall{}, false
}

// listNextToExpire returns the segments up to the first one that is not about to expire. Those before it only wait for
// the next run of retention, and would hide it until then.
func (v *view) listNextToExpire(now time.Time, retentionMs int64) []*segment.Segment {
	soonMs := now.Add(clockTolerance).UnixMilli()
	for i, s := range v.segments {
		if t, err := s.LargestTimestamp(); err != nil || soonMs-t.Timestamp < retentionMs {
			return v.segments[:i+1]
		}
	}
	return v.segments
}

// clockTolerance allows for clocks that differ a little. It is well below the hour that message.timestamp.after.max.ms admits by default.
const clockTolerance = 5 * time.Minute

// findFuture looks for a timestamp in the future. A segment that cannot be read is reported by retention itself.
func findFuture(segments []*segment.Segment, now time.Time, reason string) (Stall, bool) {
	for _, s := range segments {
		if t, err := s.LargestTimestamp(); err == nil && t.Timestamp > now.Add(clockTolerance).UnixMilli() {
			return Stall{notice.FutureTimestamps, reason, s.BaseOffset(), t.Timestamp}, true
		}
	}
	return Stall{}, false
}
