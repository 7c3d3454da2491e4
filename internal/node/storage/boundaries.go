package storage

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// An old copy that is put over a log replaces every file that it has, and leaves the newer segments. If it ends in
// records that were truncated later, the result can look like a log that has rolled. A fetch would not notice either,
// because it compares only the last leader epoch.
//
// So each segment has a file that such a copy lacks as well. It names the leader epoch of the record before the
// segment, and that stands for all earlier records: two logs that agree on an offset's epoch are equal up to it.
// The file is empty, so it cannot be torn, and a start reads nothing more. Only if the leader epochs contradict it
// does Open rebuild them, and the batches decide (boundarycheck.go).
//
// A file can outlive its segment, because Apache Kafka and older releases remove none. So it also names the epoch of
// the segment's first batch. A later segment with that base offset and epoch has the same records before it.

// boundary is what such a file says.
type boundary struct {
	base  int64 // of the segment
	epoch int32 // of the record before it, or spliced
	first int32 // the epoch of its first batch
}

// contradicts reports whether b is about the same segment as found, but names another epoch before it.
func (b boundary) contradicts(found boundary) bool {
	return b.base == found.base && b.first == found.first && b.epoch != found.epoch
}

// spliced replaces the epoch of a boundary that the batches have contradicted, so that the finding survives a restart.
const spliced = -1

const (
	boundaryPrefix = ".weir-boundary-"
	boundaryFormat = boundaryPrefix + "%d.%d.%d"
)

func (b boundary) name() string { return fmt.Sprintf(boundaryFormat, b.base, b.epoch, b.first) }

// boundaryFiles owns those files. Its methods only log their failures, because a log must work on a full disk.
type boundaryFiles struct {
	*shared
	flusher *flusher

	byBase map[int64][]boundary // guarded by mu
}

// loadLocked finds the boundaries among the files of the log's directory.
func (bf *boundaryFiles) loadLocked(files []fs.DirEntry) {
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), boundaryPrefix) {
			continue
		}
		var b boundary
		_, err := fmt.Sscanf(f.Name(), boundaryFormat, &b.base, &b.epoch, &b.first)
		if err == nil && b.name() == f.Name() {
			bf.byBase[b.base] = append(bf.byBase[b.base], b)
		}
	}
}

func (bf *boundaryFiles) addLocked(b boundary) {
	if slices.Contains(bf.byBase[b.base], b) {
		return
	}
	bf.byBase[b.base] = append(bf.byBase[b.base], b)
	bf.flusher.unsyncedNames = true
	f, err := bf.fs.Open(filepath.Join(bf.dir.Path(), b.name()), os.O_RDONLY|os.O_CREATE, vfs.FileMode)
	if err != nil {
		bf.logger.Warn("cannot record what precedes a segment; an old copy put over this log may go unnoticed",
			"partition", bf.name, "segment", b.base, "err", err)
		return
	}
	f.Close()
}

// removeLocked removes all that is known about the segments with these base offsets.
func (bf *boundaryFiles) removeLocked(bases []int64) {
	for _, base := range bases {
		for _, b := range bf.byBase[base] {
			err := vfs.IgnoreMissing(bf.fs.Remove(filepath.Join(bf.dir.Path(), b.name())))
			if err != nil {
				bf.logger.Warn("cannot remove an outdated file", "partition", bf.name, "err", err)
			}
		}
		delete(bf.byBase, base)
		bf.flusher.unsyncedNames = true
	}
}

// listBasesLocked returns the ascending base offsets that match.
func (bf *boundaryFiles) listBasesLocked(matches func(base int64) bool) []int64 {
	var bases []int64
	for base := range bf.byBase {
		if matches(base) {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	return bases
}

// pruneLocked removes the boundaries whose segments are gone.
func (bf *boundaryFiles) pruneLocked(v *view) {
	isGone := func(base int64) bool { return v.segments[v.floor(base)].BaseOffset() != base }
	bf.removeLocked(bf.listBasesLocked(isGone))
}

// isSplicedLocked reports whether a segment follows records of another history.
func (bf *boundaryFiles) isSplicedLocked(base int64) bool {
	return slices.ContainsFunc(bf.byBase[base], func(b boundary) bool { return b.epoch == spliced })
}

func (bf *boundaryFiles) listSplicedLocked() []int64 { return bf.listBasesLocked(bf.isSplicedLocked) }

func (bf *boundaryFiles) forgetSplicedLocked() { bf.removeLocked(bf.listSplicedLocked()) }

// noteBoundaryLocked is called when the active segment gets its first batch. The file must exist before that batch is
// published, so that the flush which covers the batch also syncs the file's name.
func (l *Log) noteBoundaryLocked(first batch.Entry) {
	base := l.draft.active().BaseOffset()
	if before, known := l.epochs.History().At(base - 1); known {
		l.boundaries.addLocked(boundary{base: base, epoch: before, first: first.LeaderEpoch()})
	}
}
