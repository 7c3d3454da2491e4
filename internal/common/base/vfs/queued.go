package vfs

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	// minSlots keeps a disk's own queue filled. Work on the page cache needs only a core, so each core gets a slot.
	minSlots = 32
	// syncSlots is higher, because a file system commits the fsyncs that wait together in one step.
	syncSlots = 128
)

// Queued returns fsys with a bound on the operations that run at once below each of dirs, and on those elsewhere.
// Each operation that blocks holds a thread, so a slow disk could otherwise take one for every client.
//
// A slot is held for one call of fsys, so the queues cannot deadlock. Operations that only a fixed number of
// goroutines call, such as MkdirAll and StartWriteback, do not queue. A simulation may delay only those.
func Queued(fsys FS, dirs ...string) FS {
	q := &queuedFS{FS: fsys, elsewhere: newDiskQueues("")}
	for _, dir := range dirs {
		q.dirs = append(q.dirs, newDiskQueues(dir))
	}
	slices.SortStableFunc(q.dirs, func(a, b *diskQueues) int { return len(b.prefix) - len(a.prefix) })
	return q
}

// diskQueues has a queue for each kind of operation, so that a crowd of one kind does not delay the others.
type diskQueues struct {
	path   string
	prefix string // of the names below path; empty for "."

	reads   *Queue
	cached  *Queue // what should need no disk; reads come here only while their own queue is full
	lookups *Queue // finding and opening files
	closes  *Queue // a log on another disk may close a file here to make room for its own
	writes  *Queue
	syncs   *Queue
}

func newDiskQueues(dir string) *diskQueues {
	slots := max(minSlots, runtime.GOMAXPROCS(0))
	return &diskQueues{
		path:    filepath.Clean(dir),
		prefix:  strings.TrimSuffix(filepath.Join(dir, "x"), "x"),
		reads:   newQueue(slots),
		cached:  newQueue(slots),
		lookups: newQueue(slots),
		closes:  newQueue(slots),
		writes:  newQueue(slots),
		syncs:   newQueue(syncSlots),
	}
}

type queuedFS struct {
	FS
	dirs      []*diskQueues // longest path first, since directories may be nested
	elsewhere *diskQueues
}

func (q *queuedFS) findDisk(name string) *diskQueues {
	for _, d := range q.dirs {
		if name == d.path || strings.HasPrefix(name, d.prefix) {
			return d
		}
	}
	return q.elsewhere
}

// Open implements FS.
func (q *queuedFS) Open(name string, flag int, perm os.FileMode) (File, error) {
	disk := q.findDisk(name)
	queue := disk.lookups
	if flag&os.O_CREATE != 0 {
		queue = disk.writes
	}
	defer queue.enter().Leave()
	f, err := q.FS.Open(name, flag, perm)
	if err != nil {
		return nil, err
	}
	if _, ok := f.(descriptor); ok {
		return &queuedOSFile{queuedFile{f, disk}}, nil
	}
	return &queuedFile{f, disk}, nil
}

// Stat implements FS.
func (q *queuedFS) Stat(name string) (fs.FileInfo, error) {
	defer q.findDisk(name).lookups.enter().Leave()
	return q.FS.Stat(name)
}

// ReadDir implements FS.
func (q *queuedFS) ReadDir(name string) ([]fs.DirEntry, error) {
	defer q.findDisk(name).lookups.enter().Leave()
	return q.FS.ReadDir(name)
}

// Free implements FS. Appends call it, so it must not wait behind files that are being opened.
func (q *queuedFS) Free(dir string) (free, total uint64, err error) {
	defer q.findDisk(dir).cached.enter().Leave()
	return q.FS.Free(dir)
}

// Remove implements FS.
func (q *queuedFS) Remove(name string) error {
	defer q.findDisk(name).writes.enter().Leave()
	return q.FS.Remove(name)
}

// Rename implements FS.
func (q *queuedFS) Rename(oldname, newname string) error {
	defer q.findDisk(newname).writes.enter().Leave()
	return q.FS.Rename(oldname, newname)
}

// SetModTime implements FS.
func (q *queuedFS) SetModTime(name string, t time.Time) error {
	defer q.findDisk(name).writes.enter().Leave()
	return q.FS.SetModTime(name, t)
}

// SyncDir implements FS.
func (q *queuedFS) SyncDir(name string) error {
	defer q.findDisk(name).syncs.enter().Leave()
	return q.FS.SyncDir(name)
}

type queuedFile struct {
	File
	disk *diskQueues
}

type descriptor interface{ Fd() uintptr }

// queuedOSFile keeps the descriptor available for sendfile.
type queuedOSFile struct{ queuedFile }

// Fd returns the descriptor. See BeginRead.
func (f *queuedOSFile) Fd() uintptr { return f.File.(descriptor).Fd() }

// BeginRead waits until n bytes of f from off on may be read through its descriptor. The caller must leave the
// returned queue before it waits for anything but the disk.
func BeginRead(f File, off, n int64) *Queue {
	if queued, ok := f.(*queuedOSFile); ok {
		return queued.beginRead(off, n)
	}
	return nil
}

// beginRead lets reads from the page cache, such as those of in-sync followers, pass the reads that wait for the disk.
func (f *queuedFile) beginRead(off, n int64) *Queue {
	if f.disk.reads.tryEnter() {
		return f.disk.reads
	}
	cached := f.disk.cached.enter()
	if isLoaded(f.File, off, n) {
		return cached
	}
	cached.Leave()
	return f.disk.reads.enter()
}

// ReadAt implements File.
func (f *queuedFile) ReadAt(p []byte, off int64) (int, error) {
	defer f.beginRead(off, int64(len(p))).Leave()
	return f.File.ReadAt(p, off)
}

// WriteAt implements File.
func (f *queuedFile) WriteAt(p []byte, off int64) (int, error) {
	defer f.disk.writes.enter().Leave()
	return f.File.WriteAt(p, off)
}

// Truncate implements File.
func (f *queuedFile) Truncate(size int64) error {
	defer f.disk.writes.enter().Leave()
	return f.File.Truncate(size)
}

// Sync implements File.
func (f *queuedFile) Sync() error {
	defer f.disk.syncs.enter().Leave()
	return f.File.Sync()
}

// Stat implements File. Only a remote file system may block here.
func (f *queuedFile) Stat() (fs.FileInfo, error) {
	defer f.disk.cached.enter().Leave()
	return f.File.Stat()
}

// Stamp implements File.
func (f *queuedFile) Stamp() (Stamp, bool) {
	defer f.disk.cached.enter().Leave()
	return f.File.Stamp()
}

// Close implements File.
func (f *queuedFile) Close() error {
	defer f.disk.closes.enter().Leave()
	return f.File.Close()
}
