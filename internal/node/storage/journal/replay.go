package journal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

// errMismatch means that a log is not the one that the journal has copied from.
var errMismatch = errors.New("the log has changed since")

// replay writes the copies of one log back to its segments. Until a checkpoint has synced them, it also stands for
// that log in the files of the last run.
type replay struct {
	o       *Options
	folder  string
	topicID uuid.UUID
	end     int64 // of the copies

	// mu guards the remaining fields once Open has returned. It is held while the log is opened or renamed, and while
	// the replay touches its files.
	mu       sync.Mutex
	copies   []*segmentCopy // nil once they are synced, or the log has taken over
	log      Log            // nil until it is open
	flushed  int64          // the log's own files are synced up to here
	found    bool           // the log has a folder
	mismatch bool           // some copies do not fit the log
	reported bool           // Incomplete has been called for that
	shortage error          // why the log still lacks some copies
	bytes    int64          // that were missing
}

// pass writes copies to one log, in their order.
type pass struct {
	*replay
	// syncs also writes the bytes that are there already, because a failed sync may have left them only in the page
	// cache, and makes all durable.
	syncs bool
	isNew bool // an earlier copy has said that the folder may not be on disk
	names syncList

	run, stored []byte // reused
}

// add replays the copies of one more file. A shortage is no error, but leaves the replay unfinished.
func (r *replay) add(copies []*segmentCopy) error {
	p := &pass{replay: r, isNew: slices.ContainsFunc(r.copies, func(c *segmentCopy) bool { return c.isNew })}
	r.copies = append(r.copies, copies...)
	for _, c := range copies {
		for _, e := range c.entries {
			r.end = max(r.end, e.end)
			if e.size == 0 {
				r.flushed = max(r.flushed, e.end)
			}
		}
	}
	if r.mismatch || r.shortage != nil {
		return nil
	}
	return ignoreShortage(p.applyAll(copies))
}

// finish repeats a replay that a shortage has interrupted.
func (r *replay) finish() error {
	if r.shortage == nil {
		return nil
	}
	if err := r.removeDeletedSegments(); err != nil {
		return err
	}
	return (&pass{replay: r}).applyAll(r.copies)
}

// store makes the copies durable in a log that is not open.
func (r *replay) store() error {
	if r.copies == nil {
		return nil
	}
	if err := r.finish(); err != nil {
		return err
	}
	p := &pass{replay: r, syncs: true}
	if err := p.applyAll(r.copies); err != nil {
		return err
	}
	if err := p.names.sync(r.o); err != nil {
		return err
	}
	r.copies, r.flushed = nil, r.end
	return nil
}

// removeDeletedSegments frees the space that opening the log would free. The indexes stay, and show the deletion.
func (r *replay) removeDeletedSegments() error {
	folder := filepath.Join(r.o.Dir, r.folder)
	files, err := r.o.FS.ReadDir(folder)
	for _, f := range files {
		if err == nil && strings.HasSuffix(f.Name(), segment.ExtLog+segment.SuffixDeleted) {
			err = r.o.FS.Remove(filepath.Join(folder, f.Name()))
		}
	}
	return vfs.IgnoreMissing(err)
}

// applyAll stops at the first copy that does not fit the log.
func (p *pass) applyAll(copies []*segmentCopy) error {
	var err error
	for i := 0; i < len(copies) && err == nil; i++ {
		err = p.apply(copies[i])
	}
	switch {
	case errors.Is(err, errMismatch):
		if !p.mismatch {
			p.o.Logger.Warn("cannot replay the journal into a log, which may lack its last records",
				"partition", p.folder, "dir", p.o.Dir, "err", err)
		}
		p.mismatch, err = true, nil
	case err != nil:
		err = fmt.Errorf("replaying the journal into %s: %w", filepath.Join(p.o.Dir, p.folder), err)
	}
	if !p.syncs { // that pass follows a complete one
		p.shortage = err
	}
	return err
}

func (p *pass) apply(c *segmentCopy) error {
	p.isNew = p.isNew || c.isNew
	there, err := p.findFolder(c)
	if err == nil && !there { // it was being deleted; if not, the checkpoints show that it is missing
		return nil
	}
	p.found = true
	if err != nil {
		return err
	}
	return p.fillSegment(c)
}

// findFolder checks the topic id of a log. It creates a new log that a power cut has taken.
func (p *pass) findFolder(c *segmentCopy) (there bool, err error) {
	fsys, folder := p.o.FS, filepath.Join(p.o.Dir, c.folder)
	path := filepath.Join(folder, checkpoint.PartitionFile)
	if p.isNew { // a killed process may have left the names unsynced
		p.names.folders = append(p.names.folders, folder, p.o.Dir)
	}
	stored, err := checkpoint.ReadPartitionMetadata(fsys, path)
	switch {
	case errors.As(err, new(*checkpoint.Error)), err == nil && stored.TopicID != c.topicID:
		return true, fmt.Errorf("%w: it has another topic id", errMismatch)
	case !errors.Is(err, fs.ErrNotExist):
		return true, err
	}
	there, err = vfs.Exists(fsys, folder)
	if err != nil || !there && !p.isNew {
		return false, err
	}
	if !p.isNew {
		return true, fmt.Errorf("%w: it has no topic id", errMismatch)
	}
	if err := fsys.MkdirAll(folder, vfs.DirMode); err != nil {
		return true, err
	}
	// Opening the log puts the file in place, together with those of other new logs.
	staged, err := checkpoint.ReadPartitionMetadata(fsys, vfs.StagedName(path))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.As(err, new(*checkpoint.Error)):
	case err != nil, staged.TopicID == c.topicID && !p.syncs:
		return true, err
	}
	p.names.files = append(p.names.files, vfs.StagedName(path))
	return true, checkpoint.StagePartitionMetadata(fsys, path, checkpoint.PartitionMetadata{TopicID: c.topicID})
}

func (p *pass) fillSegment(c *segmentCopy) (err error) {
	entries := slices.DeleteFunc(slices.Clone(c.entries), func(e storedEntry) bool { return e.size == 0 })
	if len(entries) == 0 {
		return nil
	}
	f, err := p.openSegment(c, entries[0].pos)
	if f == nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if entries[0].pos == 0 { // otherwise the sync of the bytes before has covered the name
		p.names.folders = append(p.names.folders, filepath.Join(p.o.Dir, c.folder))
	}
	for len(entries) > 0 && err == nil {
		n := countRun(entries)
		p.run, err = c.source.readEntries(p.o, p.run[:0], entries[:n])
		if err == nil {
			err = p.fill(f, entries[0].pos, p.run)
		}
		entries = entries[n:]
	}
	if p.syncs && (err == nil || errors.Is(err, errMismatch)) {
		return cmp.Or(judgeSync(f.Sync()), err)
	}
	return err
}

// countRun returns how many of the first entries follow each other, up to the size of a block.
func countRun(entries []storedEntry) (n int) {
	for size := int64(0); n < len(entries) && entries[n].pos == entries[0].pos+size && size < maxBlock; n++ {
		size += entries[n].size
	}
	return n
}

// readEntries appends the bytes of entries to a buffer.
func (f *foundFile) readEntries(o *Options, to []byte, entries []storedEntry) ([]byte, error) {
	var from io.ReaderAt = bytes.NewReader(f.raw)
	if f.raw == nil {
		opened, err := o.FS.Open(f.path, os.O_RDONLY, 0)
		if err != nil {
			return nil, err
		}
		defer opened.Close()
		from = opened
	}
	for _, e := range entries {
		start := len(to)
		to = slices.Grow(to, int(e.size))[:start+int(e.size)]
		if n, err := from.ReadAt(to[start:], e.at); n < int(e.size) {
			return nil, err
		}
	}
	return to, nil
}

// openSegment returns nil for a segment that retention has deleted.
func (p *pass) openSegment(c *segmentCopy, firstPos int64) (vfs.File, error) {
	folder := filepath.Join(p.o.Dir, c.folder)
	path := segment.Path(folder, c.base, segment.ExtLog, "")
	f, err := p.o.FS.Open(path, os.O_RDWR, 0)
	if !errors.Is(err, fs.ErrNotExist) {
		return f, err
	}
	bases, err := listSegments(p.o.FS, folder)
	switch {
	case err != nil, len(bases) > 0 && bases[0] > c.base:
		return nil, err
	case c.source.damaged && c.base > 0: // the log would get a gap, which no follower fills
		return nil, fmt.Errorf("%w: records before %s may be missing", errMismatch, path)
	case firstPos > 0:
		return nil, fmt.Errorf("%w: %s is missing", errMismatch, path)
	}
	return p.o.FS.Open(path, os.O_RDWR|os.O_CREATE, vfs.FileMode)
}

// fill writes from the first byte that differs. An overwrite needs space too, where blocks are copied on write.
func (p *pass) fill(f vfs.File, pos int64, want []byte) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	present := min(info.Size()-pos, int64(len(want)))
	if present < 0 {
		return fmt.Errorf("%w: %s has become shorter", errMismatch, f.Name())
	}
	p.stored = slices.Grow(p.stored[:0], int(present))[:present]
	if n, err := f.ReadAt(p.stored, pos); n < len(p.stored) {
		return err
	}
	same := countEqual(p.stored, want)
	if !isTornCopy(p.stored[same:], want[same:]) {
		if err := checkNoOtherBatch(f, info.Size(), pos, want); err != nil {
			return err
		}
	}
	if p.syncs {
		same = 0
	}
	if same == len(want) {
		return nil
	}
	n, err := f.WriteAt(want[same:], pos+int64(same))
	p.bytes += int64(n)
	// Retention counts from the modification time, which is stored together with the size. Without it, the segment
	// only stays longer.
	if present == int64(len(want)) {
		_ = p.o.FS.SetModTime(f.Name(), info.ModTime())
	}
	return err
}

// countEqual returns the length of the beginning of stored that equals want, which is not shorter.
func countEqual(stored, want []byte) (n int) {
	if bytes.HasPrefix(want, stored) { // much faster than the loop
		return len(stored)
	}
	for stored[n] == want[n] {
		n++
	}
	return n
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
