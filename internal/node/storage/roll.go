package storage

import (
	"errors"
	"math"
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/storage/segment"
)

// rollReason names the limit that keeps an append out of the active segment, or returns "" if it may go there.
func rollReason(cfg *config.Topic, active segment.Usage, in *incoming, jitterMs, nowMs int64) string {
	ageMs := in.maxTs - active.FirstTimestamp
	if active.FirstTimestamp < 0 {
		ageMs = nowMs - active.CreatedMs
	}
	switch delta := in.last - active.BaseOffset; {
	case delta < 0 || delta > math.MaxInt32: // the indexes store it in four bytes
		return "offset range"
	case active.Bytes+int64(len(in.bytes)) > int64(cfg.SegmentBytes):
		return "size"
	case active.IndexFull:
		return "index size"
	case active.Bytes > 0 && ageMs > segmentMs(cfg)-jitterMs:
		return "age"
	}
	return ""
}

// maybeRollLocked starts a new segment when the active one must not take the
// append.
func (l *Log) maybeRollLocked(in *incoming) error {
	active, err := l.draft.active().Usage()
	if err != nil {
		return l.diskLocked("roll", err)
	}
	why := rollReason(l.cfg.Load(), active, in, l.local.jitterMs, l.clock.Now().UnixMilli())
	if why == "" {
		return nil
	}
	// A follower may get a first offset above its log end, because compaction has left a gap on the leader. The new
	// segment still starts at the log end, so that the gap lies within it. Recovery would take a gap between two
	// segments for a lost tail; see endsAtGap.
	base := l.draft.logEnd
	if in.last-base > math.MaxInt32 {
		base = in.first
	}
	return l.rollLocked(base, why)
}

// segmentMs is segment.ms; a compacted log rolls early enough for max.compaction.lag.ms.
func segmentMs(cfg *config.Topic) int64 {
	if cfg.CleanupCompact && cfg.MaxCompactionLagMs > 0 {
		return min(cfg.SegmentMs, cfg.MaxCompactionLagMs)
	}
	return cfg.SegmentMs
}

// Roll starts a new segment at the log end, unless the active one is empty.
func (l *Log) Roll() error {
	return l.rollIf("requested", func(*view) (bool, error) { return true, nil })
}

// RollAged is Roll if the active segment and its first record are both older than segment.ms. Otherwise only an append rolls it.
func (l *Log) RollAged() error {
	return l.rollIf("age", func(v *view) (bool, error) {
		if v.activeEnd == 0 {
			return false, nil
		}
		active, err := v.active().Usage()
		since, nowMs := active.CreatedMs, l.clock.Now().UnixMilli()
		if active.FirstTimestamp <= nowMs {
			since = max(since, active.FirstTimestamp)
		}
		return err == nil && nowMs-since > segmentMs(l.cfg.Load())-l.local.jitterMs, l.diskLocked("roll", err)
	})
}

// rollIf calls due with the append lock held.
func (l *Log) rollIf(why string, due func(*view) (bool, error)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	if v.gone != nil {
		return v.gone
	}
	if ok, err := due(v); !ok {
		return err
	}
	return l.rollLocked(v.logEnd, why)
}

// rollForRetention is the reason of a roll whose old segment has expired.
const rollForRetention = "retention"

// rollLocked starts a new segment at base, which is not below the log end. It does nothing if the active segment is
// empty and starts there. An empty one that starts lower is kept as a closed segment, as in Kafka. The next Tick
// flushes the old segment.
func (l *Log) rollLocked(base int64, why string) error {
	v := &l.draft
	old := v.active()
	if old.BaseOffset() == base && v.activeEnd == 0 {
		return nil
	}
	if l.flusher.recovery.Load() >= v.logEnd {
		if err := syncRebuiltIndexes(old); err != nil {
			return l.diskLocked("roll", err)
		}
	}
	next, err := l.local.createSegment(base)
	if err != nil {
		return l.abandonRollLocked(err)
	}
	// A full disk must not keep retention from freeing it, for the sake of an index that is about to be deleted.
	if err := old.Deactivate(); err != nil && (why != rollForRetention || !diskFull(err)) {
		return l.abandonRollLocked(errors.Join(err, next.Delete()))
	}
	l.producers.snapshotLocked(base)
	v.segments, v.activeEnd = append(slices.Clip(v.segments), next), 0
	l.flusher.unsyncedNames = true
	l.local.drawJitterLocked()
	l.publishLocked()
	l.logger.Info("started the next segment", "partition", l.name, "offset", base, "reason", why)
	return nil
}

// abandonRollLocked syncs the removal of the new segment, if the log stays in use. The old one may still take a
// smaller batch, and a power cut must not bring back an empty segment that claims its offsets.
func (l *Log) abandonRollLocked(err error) error {
	if shortage(err) {
		l.flusher.unsyncedNames = true // in case that this sync gets no descriptor
		err = errors.Join(err, syncError(l.fs.SyncDir(l.Dir())))
	}
	return l.diskLocked("roll", err)
}
