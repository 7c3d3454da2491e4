package dirs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
)

// flushMarkFile holds a broker epoch. While it exists, every record that the broker has acknowledged in that epoch or
// before is on disk. The settings at the next start cannot show that, because they may have changed since.
const flushMarkFile = ".weir-flushed"

// MarkFlushed stores the mark. The directory's logs must flush every record, and must have synced their earlier ones.
func (d *Dir) MarkFlushed(brokerEpoch int64) {
	text := strconv.AppendInt(nil, brokerEpoch, 10)
	if err := vfs.WriteHint(d.o.FS, filepath.Join(d.Path, flushMarkFile), text); err != nil {
		d.log.Warn("cannot note that every record is flushed; after a power cut, partitions may wait for all replicas",
			"dir", d.Path, "err", err)
		return // an earlier mark is still true
	}
	if err := d.o.FS.SyncDir(d.Path); err != nil {
		d.set.Fail(d, err)
	}
}

// UnmarkFlushed removes the mark. Call it before any log of the directory stops flushing every record.
func (d *Dir) UnmarkFlushed() {
	if err := d.removeFlushMark(); err != nil {
		d.set.Fail(d, err)
	}
}

func (d *Dir) removeFlushMark() error {
	path := filepath.Join(d.Path, flushMarkFile)
	if _, err := d.o.FS.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := vfs.RemoveHint(d.o.FS, path); err != nil {
		return err
	}
	return d.o.FS.SyncDir(d.Path)
}

// WasFlushed reports whether each of some directories is as a power cut leaves it, with the mark of a broker epoch.
// After a clean stop or a kill it reports false, because Verdict then has better evidence. Call it after Find.
func (s *Set) WasFlushed(brokerEpoch int64, ids []uuid.UUID) bool {
	s.mu.Lock()
	loads := s.loads
	s.mu.Unlock()
	for _, id := range ids {
		i := slices.IndexFunc(loads, func(l *loading) bool { return l.dir.ID == id })
		if i < 0 || !loads[i].hasFlushMark(brokerEpoch) {
			return false
		}
	}
	return len(ids) > 0
}

func (l *loading) hasFlushMark(brokerEpoch int64) bool {
	if l.hadMarker || l.sameSession {
		return false
	}
	text, err := vfs.ReadHint(l.set.o.FS, filepath.Join(l.dir.Path, flushMarkFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.set.log.Warn("cannot tell whether the last run flushed every record", "dir", l.dir.Path, "err", err)
	}
	return err == nil && string(text) == strconv.FormatInt(brokerEpoch, 10)
}
