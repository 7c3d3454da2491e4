package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"weir/internal/base/vfs"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/segment"
)

// errMismatch means that a log is not the one that the journal has copied from.
var errMismatch = errors.New("the log has changed since")

// replay writes the copies of one log back to its segments.
type replay struct {
	o       *Options
	damaged bool // some copies may be missing

	found    bool // the log has a folder
	mismatch bool // none of its further copies is used
	end      int64
	written  syncList
	bytes    int64

	run, stored []byte // reused
}

func (r *replay) applyAll(copies []*segmentCopy) error {
	defer func() { r.run, r.stored = nil, nil }()
	for _, c := range copies {
		if err := r.apply(c); err != nil {
			if vfs.OutOfSpace(err) {
				err = fmt.Errorf("%w; free 100 MB on this volume, and start again", err)
			}
			return fmt.Errorf("replaying the journal into %s: %w", filepath.Join(r.o.Dir, c.folder), err)
		}
	}
	return nil
}

func (r *replay) apply(c *segmentCopy) error {
	if r.mismatch {
		return nil
	}
	there, err := r.findFolder(c)
	if err == nil && !there { // it was being deleted; if not, the checkpoints show that it is missing
		return nil
	}
	r.found = true
	if err == nil {
		err = r.fillSegment(c)
	}
	if errors.Is(err, errMismatch) {
		r.o.Logger.Warn("cannot replay the journal into a log, which may lack its last records",
			"partition", c.folder, "dir", r.o.Dir, "err", err)
		r.mismatch = true
		return nil
	}
	for _, e := range c.entries {
		r.end = max(r.end, e.end)
	}
	return err
}

// findFolder checks the topic id of a log. It creates a new log that a power cut has taken.
func (r *replay) findFolder(c *segmentCopy) (there bool, err error) {
	folder := filepath.Join(r.o.Dir, c.folder)
	path := filepath.Join(folder, checkpoint.PartitionFile)
	if c.isNew { // a killed process may have left the names unsynced
		r.written.folders = append(r.written.folders, folder, r.o.Dir)
	}
	stored, err := checkpoint.ReadPartitionMetadata(r.o.FS, path)
	switch {
	case errors.As(err, new(*checkpoint.Error)), err == nil && stored.TopicID != c.topicID:
		return true, fmt.Errorf("%w: it has another topic id", errMismatch)
	case !errors.Is(err, fs.ErrNotExist):
		return true, err
	}
	there, err = vfs.Exists(r.o.FS, folder)
	if err != nil || !there && (!c.isNew || r.o.Intact) {
		return false, err
	}
	if !c.isNew {
		return true, fmt.Errorf("%w: it has no topic id", errMismatch)
	}
	if err := r.o.FS.MkdirAll(folder, vfs.DirMode); err != nil {
		return true, err
	}
	// Opening the log puts the file in place, together with those of other new logs.
	r.written.files = append(r.written.files, vfs.StagedName(path))
	return true, checkpoint.StagePartitionMetadata(r.o.FS, path, checkpoint.PartitionMetadata{TopicID: c.topicID})
}

func (r *replay) fillSegment(c *segmentCopy) (err error) {
	entries := slices.DeleteFunc(slices.Clone(c.entries), func(e entry) bool { return len(e.bytes) == 0 })
	if len(entries) == 0 {
		return nil
	}
	folder := filepath.Join(r.o.Dir, c.folder)
	f, err := r.openSegment(folder, c.base, entries[0].pos)
	if f == nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	r.written.files = append(r.written.files, f.Name())
	if entries[0].pos == 0 { // otherwise the sync of the bytes before has covered the name
		r.written.folders = append(r.written.folders, folder)
	}
	for len(entries) > 0 {
		pos := entries[0].pos
		r.run = r.run[:0]
		for len(entries) > 0 && entries[0].pos == pos+int64(len(r.run)) && len(r.run) < maxBlock {
			r.run = append(r.run, entries[0].bytes...)
			entries = entries[1:]
		}
		if err := r.fill(f, pos, r.run); err != nil {
			return err
		}
	}
	return nil
}

// openSegment returns nil for a segment that retention has deleted.
func (r *replay) openSegment(folder string, base, firstPos int64) (vfs.File, error) {
	path := segment.Path(folder, base, segment.ExtLog, "")
	f, err := r.o.FS.Open(path, os.O_RDWR, 0)
	if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	bases, err := listSegments(r.o.FS, folder)
	switch {
	case err != nil, len(bases) > 0 && bases[0] > base:
		return nil, err
	case r.damaged && base > 0: // the log would get a gap, which no follower fills
		return nil, fmt.Errorf("%w: records before %s may be missing", errMismatch, path)
	case firstPos > 0 || r.o.Intact:
		return nil, fmt.Errorf("%w: %s is missing", errMismatch, path)
	}
	return r.o.FS.Open(path, os.O_RDWR|os.O_CREATE, vfs.FileMode)
}

// fill also writes the bytes that are there already, because a failed sync may have left them only in the page cache.
func (r *replay) fill(f vfs.File, pos int64, want []byte) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	present := min(info.Size()-pos, int64(len(want)))
	if present < 0 || r.o.Intact && present < int64(len(want)) {
		return fmt.Errorf("%w: %s has become shorter", errMismatch, f.Name())
	}
	r.stored = slices.Grow(r.stored[:0], int(present))[:present]
	if n, err := f.ReadAt(r.stored, pos); n < len(r.stored) {
		return err
	}
	if !isTornCopy(r.stored, want) {
		if err := checkNoOtherBatch(f, info.Size(), pos, want); err != nil {
			return err
		}
	}
	r.bytes += int64(len(want))
	_, err = f.WriteAt(want, pos)
	// Retention counts from the modification time, which is stored together with the size. Without it, the segment
	// only stays longer.
	if present == int64(len(want)) {
		_ = r.o.FS.SetModTime(f.Name(), info.ModTime())
	}
	return err
}

// listSegments returns the base offsets of the segments in a folder, in order.
func listSegments(fsys vfs.FS, folder string) ([]int64, error) {
	files, err := fsys.ReadDir(folder)
	var bases []int64
	for _, f := range files {
		if base, ok := segment.ParseLogName(f.Name()); ok {
			bases = append(bases, base)
		}
	}
	return bases, err
}
