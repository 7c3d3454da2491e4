package cleaner

import (
	"math"

	"weir/internal/common/config"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

// The closed segments of a log form three consecutive groups, each of which may be empty: those that are done, those that are
// ready, and those that wait. README.md has the rules.

// closedSegment is what a survey needs of a segment. Its timestamps may cost a read.
type closedSegment interface {
	BaseOffset() int64
	Size() int64
	LargestTimestamp() (segment.TimestampOffset, error)
	FirstTimestamp() (ms int64, ok bool, err error)
}

// backlog is the work that a log has for the cleaner.
type backlog struct {
	dirty, limit int64 // the dirty range; limit is the base offset of the first segment that is neither done nor ready
	done, ready  int   // numbers of segments

	cleanBytes, readyBytes int64 // a segment with the checkpoint inside counts in both
	overdueMs              int64 // by how much the oldest dirty segment exceeds max.compaction.lag.ms
}

// dirtyRatio returns the share of a run's input that is new.
func (b backlog) dirtyRatio() float64 {
	return float64(b.readyBytes) / float64(max(b.cleanBytes+b.readyBytes, 1))
}

// worthRun reports whether the log should be compacted now.
func (b backlog) worthRun(topic *config.Topic) bool {
	return b.readyBytes > 0 && (b.overdueMs > 0 || b.dirtyRatio() > topic.MinCleanableDirtyRatio)
}

// withinLog reports whether a checkpoint can be used. Retention and truncation may leave it outside the log.
func withinLog(checkpoint int64, o storage.Offsets) bool {
	return o.LogStart <= checkpoint && checkpoint <= o.LogEnd
}

// survey holds the bounds by which the segments of one log are grouped.
type survey struct {
	topic   *config.Topic
	nowMs   int64 // the deletion time
	wallMs  int64 // for max.compaction.lag.ms, since compacting too early breaks no promise
	dirty   int64 // the checkpoint, or the log start
	settled int64 // the records below it are committed, durable and in no open transaction
	active  int64 // the base offset of the active segment
}

// findBacklog groups the closed segments of a log, oldest first.
func findBacklog[S closedSegment](s survey, closed []S) (backlog, error) {
	b := backlog{dirty: s.dirty, limit: s.active}
	for i, seg := range closed {
		base, end := seg.BaseOffset(), s.active
		if i+1 < len(closed) {
			end = closed[i+1].BaseOffset()
		}
		if base < s.dirty {
			b.cleanBytes += seg.Size()
		}
		if end <= s.dirty {
			b.done++
			continue
		}
		overdueMs, err := s.overdueMs(seg)
		if err != nil {
			return backlog{}, err
		}
		if b.overdueMs = max(b.overdueMs, overdueMs); base > b.limit {
			continue // it waits because an earlier one does
		}
		switch waits, err := s.mustWait(seg, end); {
		case err != nil:
			return backlog{}, err
		case waits:
			b.limit = base
		default:
			b.ready++
			b.readyBytes += seg.Size()
		}
	}
	return b, nil
}

// mustWait reports whether a segment that ends at offset end has a record that may not be compacted yet.
func (s survey) mustWait(seg closedSegment, end int64) (bool, error) {
	if end > s.settled || s.topic.MinCompactionLagMs <= 0 {
		return end > s.settled, nil
	}
	newest, err := seg.LargestTimestamp()
	return newest.Timestamp > s.nowMs-s.topic.MinCompactionLagMs, err
}

// overdueMs returns how long ago a segment should have been compacted, or 0.
func (s survey) overdueMs(seg closedSegment) (int64, error) {
	if s.topic.MaxCompactionLagMs == math.MaxInt64 {
		return 0, nil
	}
	deadlineMs := s.wallMs - max(s.topic.MaxCompactionLagMs, 0)
	firstMs, ok, err := seg.FirstTimestamp()
	if err != nil || !ok || firstMs <= 0 || firstMs >= deadlineMs {
		return 0, err
	}
	return deadlineMs - firstMs, nil
}
