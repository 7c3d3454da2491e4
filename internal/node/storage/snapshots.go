package storage

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// snapshotFiles are the producer snapshots in a log's directory. producer/README.md says when they are written and removed.
type snapshotFiles struct {
	offsets []int64 // ascending
	floor   int64   // the log start at the last restore: the state there is empty and needs no file
	loaded  int64   // the offset at which the state was last loaded
}

func snapshotPath(dir string, offset int64, suffix string) string {
	return segment.Path(dir, offset, segment.ExtSnapshot, suffix)
}

func (ps *Producers) listSnapshotsLocked(files []fs.DirEntry) {
	for _, f := range files { // in name order, which is offset order
		if offset, ext, suffix, ok := segment.ParseName(f.Name()); ok && ext == segment.ExtSnapshot && suffix == "" {
			ps.snapshots.offsets = append(ps.snapshots.offsets, offset)
		}
	}
}

// snapshotLocked is writeSnapshotLocked where a failure must not stop the log: a snapshot only shortens a later recovery,
// and a log must open on a full disk.
func (ps *Producers) snapshotLocked(offset int64) {
	if err := ps.writeSnapshotLocked(offset); err != nil {
		ps.logger.Warn("cannot write a producer snapshot", "partition", ps.name, "dir", ps.dir.Path(), "err", err)
	}
}

// snapshotIfRoomLocked is snapshotLocked for a state that was read from the log, and can be read again. The recovery of many logs
// must not use up a nearly full disk.
func (ps *Producers) snapshotIfRoomLocked(offset int64) {
	const blockBytes = 4 << 10
	if ps.gate.TakeSpaceForUpkeep(blockBytes) == nil {
		ps.snapshotLocked(offset)
	}
}

// writeSnapshotLocked stores the producer state, which is that at offset, if a snapshot is needed there. The next flush syncs it.
func (ps *Producers) writeSnapshotLocked(offset int64) error {
	s := &ps.snapshots
	if n := len(s.offsets); ps.state.Suspended() || ps.baseLost.Load() || offset <= s.floor || n > 0 && offset <= s.offsets[n-1] {
		return nil
	}
	path := snapshotPath(ps.dir.Path(), offset, "")
	f, err := ps.fs.Open(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, vfs.FileMode)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(producer.Encode(ps.state.Sorted()), 0)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, ps.fs.Remove(path))
	}
	s.offsets = append(s.offsets, offset)
	ps.flusher.unsyncedSnapshots = append(ps.flusher.unsyncedSnapshots, offset)
	ps.flusher.unsyncedNames = true
	return nil
}

// readSnapshotLocked returns the newest valid snapshot up to offset end, or no producers at the floor. It removes the invalid
// ones that it tries.
func (ps *Producers) readSnapshotLocked(end int64) (int64, []*producer.Producer, error) {
	s := &ps.snapshots
	above, _ := slices.BinarySearch(s.offsets, end+1)
	for i := above - 1; i >= 0; i-- {
		offset := s.offsets[i]
		path := snapshotPath(ps.dir.Path(), offset, "")
		b, err := vfs.ReadFile(ps.fs, path)
		if err != nil {
			return 0, nil, err
		}
		producers, err := producer.Decode(b)
		if err == nil {
			return offset, producers, nil
		}
		ps.logger.Warn("removing an invalid producer snapshot", "partition", ps.name, "file", path, "err", err)
		if err := vfs.IgnoreMissing(ps.fs.Remove(path)); err != nil {
			return 0, nil, err
		}
		s.offsets = slices.Delete(s.offsets, i, i+1)
	}
	return s.floor, nil, nil
}

// removeSnapshotsLocked removes the snapshots whose offsets match. After a failure it leaves the rest alone.
func (ps *Producers) removeSnapshotsLocked(match func(offset int64) bool) (err error) {
	ps.snapshots.offsets = slices.DeleteFunc(ps.snapshots.offsets, func(offset int64) bool {
		if err != nil || !match(offset) {
			return false
		}
		err = vfs.IgnoreMissing(ps.fs.Remove(snapshotPath(ps.dir.Path(), offset, "")))
		return err == nil
	})
	return err
}

// removeInnerSnapshotsLocked removes the snapshots at no segment's base, except the newest if it is above all bases.
func (ps *Producers) removeInnerSnapshotsLocked(segs []*segment.Segment) error {
	offsets := ps.snapshots.offsets
	if len(offsets) == 0 {
		return nil
	}
	v, newest := view{segments: segs}, offsets[len(offsets)-1]
	return ps.removeSnapshotsLocked(func(offset int64) bool {
		atBase := segs[v.floor(offset)].BaseOffset() == offset
		return !atBase && (offset < newest || offset < v.active().BaseOffset())
	})
}

// markSnapshotDeletedLocked renames the snapshot at offset to be deleted, and reports whether there was one.
func (ps *Producers) markSnapshotDeletedLocked(offset int64) (bool, error) {
	s := &ps.snapshots
	i, found := slices.BinarySearch(s.offsets, offset)
	if !found {
		return false, nil
	}
	err := ps.fs.Rename(snapshotPath(ps.dir.Path(), offset, ""), snapshotPath(ps.dir.Path(), offset, segment.SuffixDeleted))
	if diskFull(err) {
		return false, ps.removeSnapshotsLocked(func(o int64) bool { return o == offset })
	}
	if vfs.IgnoreMissing(err) != nil {
		return false, err
	}
	s.offsets = slices.Delete(s.offsets, i, i+1)
	return err == nil, nil
}
