package dirs

import (
	"errors"
	"io/fs"
	"math/bits"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// saveLogStart makes the checkpoint of d say that p starts at start. A write takes the requested starts of all logs in d, so the
// callers that waited behind it usually find their work done.
func (d *Dir) saveLogStart(p checkpoint.TopicPartition, start int64) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.mu.Lock()
	gone := d.set.closed.Load() || d.failed != nil
	d.mu.Unlock()
	switch {
	case gone:
		return storage.ErrClosed
	case d.onDisk[checkpoint.LogStartFile][p] == start:
		return nil
	}
	write := func() error { return d.writeHeld(checkpoint.LogStartFile, func(checkpoint.Offsets) {}) }
	err := write()
	if !storage.Transient(err) || vfs.OutOfDescriptors(err) {
		return err
	}
	// The inventory is only a hint, and larger than the checkpoint.
	if removeErr := d.removeInventory(); removeErr != nil {
		return errors.Join(err, removeErr)
	}
	d.saved = inventory{Committed: d.saved.Committed, Learned: d.saved.Learned}
	return write()
}

// writeStamp shows whether another program has written the log start checkpoint since Weir copied it.
type writeStamp struct {
	// Modification times in nanoseconds. Nothing rewrites meta.properties, so it shows whether times were preserved.
	Checkpoint, Meta int64
}

// readWriteStamp returns zero if a time is unknown, which only means that the copy is preferred.
func (d *Dir) readWriteStamp() writeStamp {
	file, err := d.o.FS.Stat(filepath.Join(d.Path, checkpoint.LogStartFile))
	meta, metaErr := d.o.FS.Stat(filepath.Join(d.Path, checkpoint.MetaFile))
	if err != nil || metaErr != nil {
		return writeStamp{}
	}
	return writeStamp{Checkpoint: file.ModTime().UnixNano(), Meta: meta.ModTime().UnixNano()}
}

// copyLogStarts follows each write of the log start checkpoint; writeMu is held.
func (d *Dir) copyLogStarts(starts checkpoint.Offsets) error {
	inv := d.saved
	inv.LogStarts = string(checkpoint.EncodeOffsets(starts))
	inv.LogStartsStamp = d.readWriteStamp()
	inv.Listings = d.listSegments()
	inv.Learned = d.listLearned()
	return d.updateInventory(inv)
}

// restoreLogStarts puts the inventory's copy back if the checkpoint is missing, cannot be parsed, is a part of the copy, or differs
// from it by one bit without having been written since. Any other difference is taken for a later write.
func (l *loading) restoreLogStarts(inv *inventory) {
	s, path, copied := l.set, filepath.Join(l.dir.Path, checkpoint.LogStartFile), inv.LogStarts
	raw, err := vfs.ReadFile(s.o.FS, path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return // readOffsets reports the error
	}
	_, malformed := checkpoint.DecodeOffsets(raw)
	flipped := 0
	for i, b := range raw[:min(len(raw), len(copied))] {
		flipped += bits.OnesCount8(b ^ copied[i])
	}
	was, now := inv.LogStartsStamp, l.dir.readWriteStamp()
	rewritten := was != writeStamp{} && now.Meta == was.Meta && now.Checkpoint > was.Checkpoint
	if malformed != nil || len(raw) < len(copied) && flipped == 0 || len(raw) == len(copied) && flipped == 1 && !rewritten {
		s.log.Warn("restoring a damaged checkpoint from its copy", "file", path)
		if err := vfs.WriteFileAtomic(s.o.FS, path, []byte(copied)); err != nil {
			s.log.Error("cannot restore a damaged checkpoint", "file", path, "err", err)
		}
		inv.LogStartsStamp = l.dir.readWriteStamp()
	}
}

// findMovedStart returns the start of a log that was moved here by hand since a clean shutdown, or 0. It asks the other directories'
// inventories, because their checkpoints have no topic ids, and may describe an earlier topic of that name.
func (l *loading) findMovedStart(f found) int64 {
	name := filepath.Base(f.path)
	if _, listed := l.recovery[f.p]; listed || f.kind != storage.Current {
		return 0
	}
	l.set.mu.Lock()
	loads := l.set.loads
	l.set.mu.Unlock()
	for _, other := range loads {
		if was := other.inventory[name]; other != l && was != nil {
			// Opening the log reports an unreadable file.
			meta, err := checkpoint.ReadPartitionMetadata(l.set.o.FS, filepath.Join(f.path, checkpoint.PartitionFile))
			if err == nil && meta.TopicID == was.TopicID {
				return was.LogStart
			}
		}
	}
	return 0
}
