package storage

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/base/vfs"
	"weir/internal/protocol/batch"
)

// An old copy that is put over a log replaces every file that it has, and leaves the newer segments. If it ends in
// records that were truncated later, the result can look like a log that has rolled. A fetch would not notice either,
// because it compares only the last leader epoch.
//
// So each segment has a file that such a copy lacks as well. It names the leader epoch of the record before the
// segment, and that stands for all earlier records: two logs that agree on an offset's epoch are equal up to it.
// The file is empty, so it cannot be torn, and a start reads nothing more. Only if the leader epochs contradict it
// does Open rebuild them, and the batches decide.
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

	list []boundary // guarded by mu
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
			bf.list = append(bf.list, b)
		}
	}
}

func (bf *boundaryFiles) addLocked(b boundary) {
	if slices.Contains(bf.list, b) {
		return
	}
	bf.list = append(bf.list, b)
	bf.flusher.unsyncedNames = true
	f, err := bf.fs.Open(filepath.Join(bf.dir.Path(), b.name()), os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		bf.logger.Warn("cannot record what precedes a segment; an old copy put over this log may go unnoticed",
			"partition", bf.name, "segment", b.base, "err", err)
		return
	}
	f.Close()
}

func (bf *boundaryFiles) removeLocked(matches func(boundary) bool) {
	bf.list = slices.DeleteFunc(bf.list, func(b boundary) bool {
		if !matches(b) {
			return false
		}
		bf.flusher.unsyncedNames = true
		err := vfs.IgnoreMissing(bf.fs.Remove(filepath.Join(bf.dir.Path(), b.name())))
		if err != nil {
			bf.logger.Warn("cannot remove an outdated file", "partition", bf.name, "err", err)
		}
		return true
	})
}

// pruneLocked removes the boundaries whose segments are gone.
func (bf *boundaryFiles) pruneLocked(v *view) {
	bf.removeLocked(func(b boundary) bool { return v.segments[v.floor(b.base)].BaseOffset() != b.base })
}

// listSplicedLocked returns the ascending base offsets of the segments that follow records of another history.
func (bf *boundaryFiles) listSplicedLocked() []int64 {
	var bases []int64
	for _, b := range bf.list {
		if b.epoch == spliced {
			bases = append(bases, b.base)
		}
	}
	slices.Sort(bases)
	return bases
}

// forgetSplicedLocked removes all that is known about those segments.
func (bf *boundaryFiles) forgetSplicedLocked() {
	bases := bf.listSplicedLocked()
	bf.removeLocked(func(b boundary) bool { return slices.Contains(bases, b.base) })
}

// noteBoundaryLocked is called when the active segment gets its first batch.
func (l *Log) noteBoundaryLocked(first batch.Entry) {
	base := l.draft.active().BaseOffset()
	if before, known := l.epochs.History().At(base - 1); known {
		l.boundaries.addLocked(boundary{base: base, epoch: before, first: first.LeaderEpoch()})
	}
}

// expectsOtherEpoch reports whether a segment was written after a record of another leader epoch than was found.
func (ld *loader) expectsOtherEpoch(found boundary) bool {
	return slices.ContainsFunc(ld.l.boundaries.list, func(b boundary) bool { return b.contradicts(found) })
}

// epochsContradictBoundary reports whether an epoch begins with a segment, after another epoch than it should.
// Two histories can meet only where an epoch begins.
func (ld *loader) epochsContradictBoundary(v *view) bool {
	history := ld.l.epochs.History()
	known := ld.l.boundaries.listSplicedLocked()
	for _, b := range ld.l.boundaries.list {
		before, _ := history.At(b.base - 1)
		first, _ := history.At(b.base)
		found := boundary{base: b.base, epoch: before, first: first}
		if b.base > v.localStart() && before != first && b.contradicts(found) && !slices.Contains(known, b.base) {
			return true
		}
	}
	return false
}

// splice is a segment whose boundary the last batch before it contradicts.
type splice struct {
	base     int64
	first    int32 // the epoch of its first batch
	previous int64 // the base offset of the segment with that batch
}

// followsOtherRecords compares a segment's boundary with the last batch that a scan has met before it.
func (ld *loader) followsOtherRecords(base int64, first int32, scan *epochScan) bool {
	mayBeCompacted := base <= ld.past.Cleaned || ld.past.Unlisted || ld.past.CheckpointLost
	if scan.held.epoch < 0 || scan.next < base && mayBeCompacted {
		return false
	}
	return ld.expectsOtherEpoch(boundary{base: base, epoch: scan.held.epoch, first: first})
}

// markSpliced stores what a scan has found. A single batch whose epoch is out of order is left to the repair.
func (ld *loader) markSpliced(found []splice, scan *epochScan) {
	for _, s := range found {
		if !slices.Contains(scan.odd, s.previous) {
			ld.l.boundaries.addLocked(boundary{base: s.base, epoch: spliced, first: s.first})
		}
	}
}
