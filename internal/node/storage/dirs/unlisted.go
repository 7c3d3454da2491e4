package dirs

import (
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// Recovery takes a gap above a log's recovery point for a write that a power cut has lost. A log without an entry may have
// been copied here by hand, with gaps that compaction left, so recovery keeps its segments (storage.Evidence.Unlisted). Logs
// therefore get their entries early.

// savePoints writes the recovery point checkpoint if a log was opened above its entry, as one that was copied here
// during a clean stop is. A crash would otherwise have it recovered from its start.
func (l *loading) savePoints() error {
	if !l.pointsBehind.Load() {
		return nil
	}
	if err := l.dir.write(checkpoint.RecoveryPointFile); !storage.Transient(err) {
		return err
	}
	return nil // the periodic checkpoint retries, and reports the shortage
}

// listNew gives new logs their entries in the recovery point checkpoint, with one write.
func (d *Dir) listNew(logs []fresh) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	for _, f := range logs {
		if _, listed := d.onDisk[checkpoint.RecoveryPointFile][f.p]; !listed {
			return d.refreshHeld(checkpoint.RecoveryPointFile)
		}
	}
	return nil
}
