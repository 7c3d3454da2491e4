package dirs

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// Cleaned is the cleaner's checkpoint of a partition's log: the first offset that compaction has not seen. false: none.
func (s *Set) Cleaned(p checkpoint.TopicPartition) (int64, bool) {
	_, d := s.Log(p)
	if d == nil {
		return 0, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.trustedLocked(p)
}

// trustedLocked returns the cleaner's checkpoint as far as the inventory confirms it. The file has no checksum, and with too high
// an entry the cleaner would remove tombstones but not the values that they delete. Too low a result only repeats work.
// Recovery uses the file's entry, which also explains the gaps that another program's cleaner has left.
func (d *Dir) trustedLocked(p checkpoint.TopicPartition) (int64, bool) {
	offset, known := d.cleaned[p]
	learned, confirmed := d.learned[p.String()]
	return min(offset, learned), known && confirmed
}

// SetCleaned moves the cleaner's checkpoint of a log and writes cleaner-offset-checkpoint. A log that is not the
// partition's any more is passed over. The error is for the caller's log: the directory was taken offline.
func (s *Set) SetCleaned(p checkpoint.TopicPartition, log *storage.Log, offset int64) error {
	_, d := s.Log(p)
	if d == nil {
		return nil
	}
	d.mu.Lock()
	e := d.current[p]
	if e == nil || e.log != log || s.closed.Load() {
		d.mu.Unlock()
		return nil
	}
	if d.cleaned == nil {
		d.cleaned = checkpoint.Offsets{}
	}
	if d.learned == nil {
		d.learned = map[string]int64{}
	}
	d.cleaned[p], d.learned[p.String()] = offset, offset
	d.mu.Unlock()
	return d.judgeWrite(d.writeCleaned())
}

// SaveRecoveryPoint sees to it that the recovery point on disk is offset or more, which the log's own is already. The
// cleaner asks for it before it replaces what lies below: recovery never looks at compacted segments then.
func (s *Set) SaveRecoveryPoint(p checkpoint.TopicPartition, offset int64) error {
	s.mu.Lock()
	e, closed := s.current[p], s.closed.Load()
	s.mu.Unlock()
	if e == nil || closed {
		return storage.ErrClosed
	}
	e.dir.writeMu.Lock()
	saved := e.dir.onDisk[checkpoint.RecoveryPointFile][p] >= offset
	e.dir.writeMu.Unlock()
	if saved {
		return nil
	}
	return e.dir.judgeWrite(e.dir.write(checkpoint.RecoveryPointFile))
}

// judgeWrite takes a directory offline whose checkpoint cannot be written, unless it is only full.
func (d *Dir) judgeWrite(err error) error {
	if err != nil {
		d.set.Fail(d, err)
	}
	return err
}

// writeCleaned replaces cleaner-offset-checkpoint of d. Its copy in the inventory, which is much larger, follows at once only
// if an entry has fallen. Higher ones wait for the next log start checkpoint, so a crash repeats some compaction.
func (d *Dir) writeCleaned() error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	offsets := checkpoint.Offsets{}
	d.mu.Lock()
	kept := d.kept[checkpoint.CleanerOffsetFile]
	maps.DeleteFunc(d.cleaned, func(p checkpoint.TopicPartition, _ int64) bool {
		_, failed := kept[p]
		e := d.current[p]
		return !failed && e == nil
	})
	maps.Copy(offsets, kept)
	maps.Copy(offsets, d.cleaned)
	learned := d.listLearnedLocked()
	d.learned = maps.Clone(learned)
	d.mu.Unlock()
	err := checkpoint.WriteOffsets(d.o.FS, filepath.Join(d.Path, checkpoint.CleanerOffsetFile), offsets)
	if err != nil {
		return fmt.Errorf("writing %s of %s: %w", checkpoint.CleanerOffsetFile, d.Path, err)
	}
	for name, saved := range d.saved.Learned {
		if learned[name] < saved {
			inv := d.saved
			inv.Learned = learned
			return d.updateInventory(inv)
		}
	}
	return nil
}

// listLearned returns the cleaner's checkpoints that belong in the inventory.
func (d *Dir) listLearned() map[string]int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.listLearnedLocked()
}

func (d *Dir) listLearnedLocked() map[string]int64 {
	learned := make(map[string]int64, len(d.learned))
	for p := range d.cleaned {
		if offset, ok := d.trustedLocked(p); ok {
			learned[p.String()] = offset
		}
	}
	return learned
}

// dropCleaned forgets the checkpoint of a log that is in d no more. Apache Kafka's cleaner ends for good when two
// directories have one of the same partition, so it may not stay until something else is written. When it cannot be
// written (the disk is full) the next time does it.
func (d *Dir) dropCleaned(p checkpoint.TopicPartition) {
	if err := d.judgeWrite(d.forgetCleaned(p)); err != nil {
		d.log.Warn("the cleaner's checkpoint of a log that has gone is still in the file",
			"partition", p.String(), "dir", d.Path, "err", err)
	}
}

// tidyCleaned drops what a crash has left of logs that are elsewhere, once the logs of d are open.
func (d *Dir) tidyCleaned() error {
	d.mu.Lock()
	stale := false
	for p := range d.cleaned {
		_, failed := d.kept[checkpoint.CleanerOffsetFile][p]
		e := d.current[p]
		stale = stale || !failed && e == nil
	}
	d.mu.Unlock()
	if !stale {
		return nil
	}
	return d.writeCleaned()
}

// forgetCleaned drops what the file still says of an earlier log in d: a new one of the same name starts anew.
func (d *Dir) forgetCleaned(p checkpoint.TopicPartition) error {
	d.mu.Lock()
	_, known := d.cleaned[p]
	delete(d.cleaned, p)
	d.mu.Unlock()
	if !known {
		return nil
	}
	return d.writeCleaned()
}

// distrustCleaned withdraws the confirmation of a checkpoint beyond the end of its log, which may be an older copy. The log could
// grow past the checkpoint before the cleaner looks at it. The inventory loses all confirmations until the logs are loaded, so that
// many such logs cost one write.
func (d *Dir) distrustCleaned(p checkpoint.TopicPartition) error {
	d.mu.Lock()
	delete(d.learned, p.String())
	d.mu.Unlock()
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	inv := d.saved
	if _, confirmed := inv.Learned[p.String()]; !confirmed {
		return nil
	}
	inv.Learned = nil
	return d.updateInventory(inv)
}

// lowerCleaned keeps the cleaner's checkpoint at or below the recovery point, which a truncation has lowered: records
// that are appended next were not seen by compaction.
func (d *Dir) lowerCleaned(p checkpoint.TopicPartition, point int64) error {
	d.mu.Lock()
	offset, known := d.cleaned[p]
	above := known && offset > point
	if above {
		d.cleaned[p] = point
	}
	d.mu.Unlock()
	if !above {
		return nil
	}
	err := d.writeCleaned()
	if err != nil { // so that the retry writes it
		d.mu.Lock()
		d.cleaned[p] = offset
		d.mu.Unlock()
	}
	return err
}

// joinLowered is what a truncation makes of both checkpoints.
func (d *Dir) joinLowered(p checkpoint.TopicPartition, point int64) error {
	return errors.Join(d.lowered(p, point), d.lowerCleaned(p, point))
}
