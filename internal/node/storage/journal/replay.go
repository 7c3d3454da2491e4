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

// replay writes the copies of one log back to its segments. It also implements Log, and is the member of the last run's
// files in that log's place, until a checkpoint has synced the copies; see inherited.go.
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

// pass is one run through the copies of a log, in their order. A replay may need several: at the start, after a
// shortage, and to sync a log that is not open.
type pass struct {
	*replay
	// syncs makes the pass sync the copies. It then also writes the bytes that are there already, because a failed sync
	// may have left them only in the page cache.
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

// removeDeletedSegments frees the space of deleted segments, as opening the log would. It leaves their renamed indexes,
// from which the log's recovery learns that the segments were deleted on purpose.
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
	// A pass that syncs follows a complete one, so its error does not mean that the log lacks copies.
	if !p.syncs {
		p.shortage = err
	}
	return err
}

func (p *pass) apply(c *segmentCopy) error {
	p.isNew = p.isNew || c.isNew
	there, err := p.findFolder(c)
	// The log was being deleted. If it was lost instead, the directory's checkpoint files still list it, which shows
	// that.
	if err == nil && !there {
		return nil
	}
	p.found = true
	if err != nil {
		return err
	}
	return p.fillSegment(c)
}

// findFolder reports whether the folder of a copy exists, and checks its topic id. A new log's folder may not have been
// synced, so if a power cut has taken it, findFolder creates it again.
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
	// The topic id is only staged here. Opening the log puts the file in place, together with those of other new logs.
	staged, err := checkpoint.ReadPartitionMetadata(fsys, vfs.StagedName(path))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.As(err, new(*checkpoint.Error)):
	case err != nil, staged.TopicID == c.topicID && !p.syncs:
		return true, err
	}
	p.names.files = append(p.names.files, vfs.StagedName(path))
	return true, checkpoint.StagePartitionMetadata(fsys, path, checkpoint.PartitionMetadata{TopicID: c.topicID})
}

// fillSegment writes the entries of one copy to its segment.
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
	// The segment's name may not be durable. If the copy begins later in the file, the sync of the bytes before it has
	// covered the name.
	if entries[0].pos == 0 {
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

// openSegment opens the segment of a copy, and creates it if a power cut has taken the new file. It returns nil for a
// segment that retention has deleted, which it recognizes because all others begin later.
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

// fill makes a segment hold want at a position. It writes only from the first byte that differs, because on a file
// system that copies on write, even an overwrite needs space.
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
	// Retention counts from the modification time. If the file already had its full size, that time was right, so it is
	// restored. A failure only makes the segment stay longer.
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
