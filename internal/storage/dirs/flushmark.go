package dirs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// flushMarkFile holds a broker epoch. While it exists, every record that the broker has acknowledged in that epoch or
// before is on disk. The settings at the next start cannot show that, because they may have changed since.
const flushMarkFile = ".weir-flushed"

// consumedMark is the text of a mark that counts only for this run; see consumeFlushMark.
type consumedMark struct {
	mu   sync.Mutex // held while the file is removed
	text string
}

// MarkFlushed stores the mark. The directory's logs must flush every record, and must have synced their earlier ones.
func (d *Dir) MarkFlushed(brokerEpoch int64) {
	text := strconv.AppendInt(nil, brokerEpoch, 10)
	if err := d.writeFlushMark(text); err != nil {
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
	d.consumed.mu.Lock()
	defer d.consumed.mu.Unlock()
	d.consumed.text = ""
	return d.removeFlushMarkFile()
}

// consumeFlushMark moves the mark into memory, because a log's folder is missing. This run can still tell whether
// that log matters. The next one could not, because this one overwrites the checkpoints that show the loss.
func (d *Dir) consumeFlushMark() error {
	d.consumed.mu.Lock()
	defer d.consumed.mu.Unlock()
	d.consumed.text = d.readFlushMarkLocked()
	return d.removeFlushMarkFile()
}

// readFlushMarkLocked returns "" if there is no mark.
func (d *Dir) readFlushMarkLocked() string {
	text, err := vfs.ReadHint(d.o.FS, filepath.Join(d.Path, flushMarkFile))
	if errors.Is(err, fs.ErrNotExist) {
		return d.consumed.text
	}
	if err != nil {
		d.log.Warn("cannot tell whether the last run flushed every record", "dir", d.Path, "err", err)
		return ""
	}
	return string(text)
}

func (d *Dir) removeFlushMarkFile() error {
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
	l.dir.consumed.mu.Lock()
	defer l.dir.consumed.mu.Unlock()
	return l.dir.readFlushMarkLocked() == strconv.FormatInt(brokerEpoch, 10)
}

// lacksFolder reports whether the last run had records of a partition that has no folder here now.
func (l *loading) lacksFolder() bool {
	present := map[checkpoint.TopicPartition]bool{}
	for _, f := range l.found {
		present[f.p] = true
	}
	for _, offsets := range []checkpoint.Offsets{l.recovery, l.highs} {
		for p, offset := range offsets {
			if offset > 0 && !present[p] {
				return true
			}
		}
	}
	return false
}
