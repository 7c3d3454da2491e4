package storage

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"weir/internal/base/vfs"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// snapshotFiles are the producer snapshots in a log's directory. producer/README.md says when they are written and removed.
type snapshotFiles struct {
	offsets []int64 // ascending
	floor   int64   // the log start at the last restore: the state there is empty and needs no file
	loaded  int64   // the offset at which the state was last loaded
	// headPossible is false once the log is known not to be tiered.
	headPossible bool
}

func snapshotPath(dir string, offset int64, suffix string) string {
	return segment.Path(dir, offset, segment.ExtSnapshot, suffix)
}

func (l *Log) listSnapshotsLocked(files []fs.DirEntry) {
	for _, f := range files { // in name order, which is offset order
		if offset, ext, suffix, ok := segment.ParseName(f.Name()); ok && ext == segment.ExtSnapshot && suffix == "" {
			l.mu.snapshots.offsets = append(l.mu.snapshots.offsets, offset)
		}
	}
}

// snapshotLocked is writeSnapshotLocked where a failure must not stop the log: a snapshot only shortens a later recovery,
// and a log must open on a full disk.
func (l *Log) snapshotLocked(offset int64) {
	if err := l.writeSnapshotLocked(offset); err != nil {
		l.logger.Warn("cannot write a producer snapshot", "partition", l.name, "dir", l.Dir(), "err", err)
	}
}

// snapshotIfRoomLocked is snapshotLocked for a state that was read from the log, and can be read again. The recovery of many logs
// must not use up a nearly full disk.
func (l *Log) snapshotIfRoomLocked(offset int64) {
	const blockBytes = 4 << 10
	if l.gate.AdmitUpkeep(blockBytes) == nil {
		l.snapshotLocked(offset)
	}
}

// writeSnapshotLocked stores the producer state, which is that at offset, if a snapshot is needed there. The next flush syncs it.
func (l *Log) writeSnapshotLocked(offset int64) error {
	s := &l.mu.snapshots
	if n := len(s.offsets); l.mu.producers.Suspended() || l.headStateLost.Load() || offset <= s.floor || n > 0 && offset <= s.offsets[n-1] {
		return nil
	}
	path := snapshotPath(l.Dir(), offset, "")
	f, err := l.fs.Open(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(producer.Encode(l.mu.producers.Sorted()), 0)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, l.fs.Remove(path))
	}
	s.offsets = append(s.offsets, offset)
	l.mu.unsyncedSnapshots = append(l.mu.unsyncedSnapshots, offset)
	l.mu.unsyncedNames = true
	return nil
}

// readSnapshotLocked returns the newest valid snapshot up to offset end, or no producers at the floor. It removes the invalid
// ones that it tries.
func (l *Log) readSnapshotLocked(end int64) (int64, []*producer.Producer, error) {
	s := &l.mu.snapshots
	above, _ := slices.BinarySearch(s.offsets, end+1)
	for i := above - 1; i >= 0; i-- {
		offset := s.offsets[i]
		path := snapshotPath(l.Dir(), offset, "")
		b, err := vfs.ReadFile(l.fs, path)
		if err != nil {
			return 0, nil, err
		}
		producers, err := producer.Decode(b)
		if err == nil {
			return offset, producers, nil
		}
		l.logger.Warn("removing an invalid producer snapshot", "partition", l.name, "file", path, "err", err)
		if err := ignoreMissing(l.fs.Remove(path)); err != nil {
			return 0, nil, err
		}
		s.offsets = slices.Delete(s.offsets, i, i+1)
	}
	return s.floor, nil, nil
}

// removeSnapshotsLocked removes the snapshots whose offsets match. After a failure it leaves the rest alone.
func (l *Log) removeSnapshotsLocked(match func(offset int64) bool) (err error) {
	l.mu.snapshots.offsets = slices.DeleteFunc(l.mu.snapshots.offsets, func(offset int64) bool {
		if err != nil || !match(offset) {
			return false
		}
		err = ignoreMissing(l.fs.Remove(snapshotPath(l.Dir(), offset, "")))
		return err == nil
	})
	return err
}

// removeInnerSnapshotsLocked removes the snapshots at no segment's base, except the newest if it is above all bases.
func (l *Log) removeInnerSnapshotsLocked(segs []*segment.Segment) error {
	offsets := l.mu.snapshots.offsets
	if len(offsets) == 0 {
		return nil
	}
	v, newest := view{segments: segs}, offsets[len(offsets)-1]
	return l.removeSnapshotsLocked(func(offset int64) bool {
		atBase := segs[v.floor(offset)].BaseOffset() == offset
		return !atBase && (offset < newest || offset < v.active().BaseOffset())
	})
}

// doomSnapshotLocked renames the snapshot at offset to be deleted, and reports whether there was one.
func (l *Log) doomSnapshotLocked(offset int64) (bool, error) {
	s := &l.mu.snapshots
	i, found := slices.BinarySearch(s.offsets, offset)
	if !found {
		return false, nil
	}
	err := l.fs.Rename(snapshotPath(l.Dir(), offset, ""), snapshotPath(l.Dir(), offset, segment.SuffixDeleted))
	if diskFull(err) {
		return false, l.removeSnapshotsLocked(func(o int64) bool { return o == offset })
	}
	if ignoreMissing(err) != nil {
		return false, err
	}
	s.offsets = slices.Delete(s.offsets, i, i+1)
	l.mu.unsyncedSnapshots = slices.DeleteFunc(l.mu.unsyncedSnapshots, func(o int64) bool { return o == offset })
	return err == nil, nil
}

// syncSnapshot runs without mu, so the file may have been removed since the flush began.
func (l *Log) syncSnapshot(dir string, offset int64) error {
	f, err := l.fs.Open(snapshotPath(dir, offset, ""), os.O_RDWR, 0)
	if err != nil {
		return ignoreMissing(err)
	}
	return errors.Join(f.Sync(), f.Close())
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
