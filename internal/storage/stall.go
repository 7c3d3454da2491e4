package storage

import (
	"time"

	"weir/internal/storage/segment"
)

// Stall is why retention or compaction of a log cannot make progress, and where.
type Stall struct {
	Reason string
	Offset int64
}

const (
	stallUncommitted = "retention and compaction wait for the high watermark, which does not advance; " +
		"check that the partition has a leader and min.insync.replicas in-sync replicas"
	stallTransaction = "compaction waits for an open transaction; weir transactions find-hanging lists those that will never end"
	stallRetention   = "retention.ms deletes nothing, because the oldest segment has a record with a timestamp in the future; " +
		"retention.bytes and weir delete-records still work"
	stallMinLag = "compaction waits for min.compaction.lag.ms after a record with a timestamp in the future"
)

// CleanupStall reports what keeps closed segments from being deleted or compacted. It takes no lock of the log.
func (l *Log) CleanupStall(now time.Time) (Stall, bool) {
	v, cfg := l.view.Load(), l.cfg.Load()
	if v.gone != nil || len(v.segments) < 2 {
		return Stall{}, false
	}
	deletes := cfg.CleanupDelete && !cfg.CleanupSuspended
	active := v.active().BaseOffset()
	switch {
	case v.hw < active && (cfg.Compacts() || deletes && (cfg.RetentionMs >= 0 || cfg.RetentionBytes >= 0)):
		return Stall{stallUncommitted, v.hw}, true
	case cfg.Compacts() && v.unstable >= 0 && v.unstable < active:
		return Stall{stallTransaction, v.unstable}, true
	case deletes && cfg.RetentionMs >= 0 && isFromFuture(v.segments[0], now):
		return Stall{stallRetention, v.segments[0].BaseOffset()}, true
	case cfg.Compacts() && cfg.MinCompactionLagMs > 0:
		for _, s := range v.segments[:len(v.segments)-1] {
			if isFromFuture(s, now) {
				return Stall{stallMinLag, s.BaseOffset()}, true
			}
		}
	}
	return Stall{}, false
}

// isFromFuture allows for clocks that differ a little. A segment that cannot be read is reported by retention itself.
func isFromFuture(s *segment.Segment, now time.Time) bool {
	t, err := s.LargestTimestamp()
	return err == nil && t.Timestamp > now.Add(time.Hour).UnixMilli()
}
