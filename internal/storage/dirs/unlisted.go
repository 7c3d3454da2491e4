package dirs

import (
	"maps"
	"path/filepath"
	"time"

	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// A log without an entry in the recovery point checkpoint is normally newer than that file, and a gap between its segments
// is a write lost to a power cut. But it may have been moved here by hand, with gaps that compaction left.

// settledAge is how much older than the checkpoint a segment must be to show that its log is not new. It is far above the
// time that writing a checkpoint takes, and the time for which the kernel keeps pages dirty.
const settledAge = 5 * time.Minute

// inferPoints gives each unlisted log a recovery point above its segments that predate the checkpoint.
func (l *loading) inferPoints() error {
	if l.clean || l.pointsLost {
		return nil
	}
	info, err := l.set.o.FS.Stat(filepath.Join(l.dir.Path, checkpoint.RecoveryPointFile))
	if err != nil {
		return err
	}
	points := checkpoint.Offsets{}
	maps.Copy(points, l.recovery) // Dir.onDisk shares the original
	for _, f := range l.found {
		if _, listed := points[f.p]; listed {
			continue
		}
		// Zero is entered too: a checkpoint written during the load must not make a new log look old.
		points[f.p], err = storage.SettledBelow(l.set.o.FS, f.path, info.ModTime().Add(-settledAge))
		if err != nil && !l.dir.linked[f.path] {
			return err // a broken link fails only its partition, in openLog
		}
	}
	l.recovery = points
	return nil
}

// savePoints writes the recovery point checkpoint if a log was opened above its entry, as one that was copied here
// during a clean stop is. A crash would otherwise have it recovered from its start.
func (l *loading) savePoints() error {
	if !l.pointsBehind.Load() {
		return nil
	}
	if err := l.set.write(l.dir, checkpoint.RecoveryPointFile); !storage.Transient(err) {
		return err
	}
	return nil // the periodic checkpoint retries, and reports the shortage
}
