package storage

import (
	"slices"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// takeDiskSpace refuses clients' records on a nearly full disk. Internal topics and transaction markers may use the
// rest.
func (l *Log) takeDiskSpace(batches []byte) error {
	var err error
	switch {
	case holdsOnlyMarkers(batches):
	case !config.HoldsState(l.topic):
		err = l.gate.TakeSpace(len(batches))
	case l.cfg.Load().Compacts():
		err = l.gate.TakeSpaceForState(len(batches), l.Size)
	}
	if err != nil {
		return diskError(l.Dir(), "append", err)
	}
	return nil
}

func holdsOnlyMarkers(batches []byte) bool {
	for len(batches) > 0 {
		e, rest, err := batch.NextEntry(batches)
		if err != nil {
			return false
		}
		if b, ok := e.Batch(); !ok || !b.IsControl() {
			return false
		}
		batches = rest
	}
	return true
}

// TakeSpace returns ErrNoSpace if size more bytes of output would take the disk space of the internal topics.
func (c *Compaction) TakeSpace(size int) error {
	if size == 0 || config.HoldsState(c.l.topic) {
		return nil
	}
	return diskError(c.dir, "compact", c.l.gate.TakeSpaceForUpkeep(size))
}

// Reclaim frees the space of deleted records now, without waiting for the next retention run or for file.delete.delay.ms.
// It also closes an active segment that is worth compacting.
func (l *Log) Reclaim() error {
	if err := l.reclaimDeleted(); err != nil || !l.needsRollToCompact(l.view.Load()) {
		return err
	}
	return l.rollIf("disk space", func(v *view) (bool, error) { return l.needsRollToCompact(v), nil })
}

// needsRollToCompact holds when the active segment is most of the log, so a log that does not shrink is rolled ever more rarely.
// A log that compacts early is rolled sooner. The last inodes are left to deletions.
func (l *Log) needsRollToCompact(v *view) bool {
	const minBytes = 64 << 10
	if !l.cfg.Load().Compacts() || l.gate != nil && l.gate.Reserve.LacksFiles() {
		return false
	}
	share := int64(2)
	if l.CompactsEarly() {
		share = 64
	}
	return v.activeEnd > max(minBytes, l.Size()/share)
}

func (l *Log) reclaimDeleted() error {
	if err := l.deleteBelowStart(); err != nil || !l.view.Load().holdsOnlyDeleted() {
		return err
	}
	if err := l.rollIf(rollForRetention, func(v *view) (bool, error) { return v.holdsOnlyDeleted(), nil }); err != nil {
		return err
	}
	return l.deleteBelowStart()
}

func (v *view) holdsOnlyDeleted() bool { return v.activeEnd > 0 && v.logStart == v.logEnd }

func (l *Log) deleteBelowStart() error {
	if _, err := l.dropBelowStart(retentionPlan{}); err != nil {
		return err
	}
	return l.RunDeletes(time.UnixMilli(never))
}

// createOnlySegmentLocked creates the segment of a log whose others were all removed; flushMu is held.
func (l *Log) createOnlySegmentLocked(base int64) (s *segment.Segment, err error) {
	err = l.deleter.retryWithRoomLocked(func() error {
		s, err = l.local.createSegment(base)
		return err
	})
	return s, err
}

// Discard closes a log that is about to be removed in place. It waits for a flush under way, which may create files.
func (l *Log) Discard() {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.Abandon()
}

// RemoveInPlace deletes the folder of a closed log without renaming it. The newest segments go first and the topic id goes last, so
// a crash leaves a shorter log of the same topic, which no later topic of that name can adopt.
func RemoveInPlace(fsys vfs.FS, dir string) error {
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return vfs.IgnoreMissing(err)
	}
	for _, f := range slices.Backward(files) {
		if base, ext, suffix, ok := segment.ParseName(f.Name()); ok && ext == segment.ExtLog {
			if err := segment.Remove(fsys, dir, base, suffix); err != nil {
				return err
			}
		}
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	return fsys.RemoveAll(dir)
}
