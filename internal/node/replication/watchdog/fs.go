package watchdog

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
)

// FS is a file system that counts and times the modifying operations below some directories. It takes no lock.
type FS struct {
	vfs.FS
	dirs      []*activity // longest path first, since directories may be nested
	elsewhere activity
	timer     *SyncTimer
	clock     clock.Clock
}

// SyncTimer measures the fsyncs of some files.
type SyncTimer struct {
	Applies func(name string) bool
	Observe func(time.Duration)
}

// TimeSyncs must be called before any file is opened.
func (f *FS) TimeSyncs(t *SyncTimer) { f.timer = t }

// Observe returns fsys with the given directories observed.
func Observe(fsys vfs.FS, clk clock.Clock, dirs ...string) *FS {
	f := &FS{FS: fsys, clock: clk}
	for _, dir := range dirs {
		// The prefix is empty for ".", since joining drops it.
		f.dirs = append(f.dirs, &activity{path: filepath.Clean(dir), prefix: strings.TrimSuffix(filepath.Join(dir, "x"), "x")})
	}
	slices.SortStableFunc(f.dirs, func(a, b *activity) int { return len(b.prefix) - len(a.prefix) })
	return f
}

// NoteFull counts a write that was refused for lack of space before it reached the file system.
func (f *FS) NoteFull(dir string) { f.activityOf(dir).noSpace.Store(true) }

func (f *FS) activityOf(name string) *activity {
	for _, a := range f.dirs {
		if name == a.path || strings.HasPrefix(name, a.prefix) {
			return a
		}
	}
	return &f.elsewhere
}

// activity counts running operations in two generations, which tells one long operation from many short ones.
type activity struct {
	path       string
	prefix     string // of the names below path
	generation atomic.Uint32
	running    [2]atomic.Int32
	written    atomic.Int64
	noSpace    atomic.Bool

	timed     atomic.Int64 // writes and fsyncs
	timeSpent atomic.Int64 // a time.Duration
}

// takeMeanLength returns how long the writes and fsyncs since the last call took on average.
func (a *activity) takeMeanLength() time.Duration {
	count := a.timed.Swap(0)
	if count == 0 {
		return 0
	}
	return time.Duration(a.timeSpent.Swap(0) / count)
}

func (a *activity) track(op func() error) error {
	running := &a.running[a.generation.Load()%2]
	running.Add(1)
	err := op()
	running.Add(-1)
	if err != nil && vfs.OutOfSpace(err) {
		a.noSpace.Store(true)
	}
	return err
}

// pollLingering reports whether the previous generation still has an operation running, and otherwise starts a new one.
func (a *activity) pollLingering() bool {
	if a.running[(a.generation.Load()+1)%2].Load() > 0 {
		return true
	}
	a.generation.Add(1)
	return false
}

// Open implements vfs.FS.
func (f *FS) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	out := &file{activity: f.activityOf(name), clock: f.clock}
	if f.timer != nil && f.timer.Applies(name) {
		out.timer = f.timer
	}
	err := out.activity.track(func() (err error) {
		out.File, err = f.FS.Open(name, flag, perm)
		return err
	})
	if err != nil {
		return nil, err
	}
	if d, ok := out.File.(descriptor); ok {
		return &osFile{out, d}, nil
	}
	return out, nil
}

// Remove implements vfs.FS.
func (f *FS) Remove(name string) error {
	return f.activityOf(name).track(func() error { return f.FS.Remove(name) })
}

// Rename implements vfs.FS.
func (f *FS) Rename(from, to string) error {
	return f.activityOf(to).track(func() error { return f.FS.Rename(from, to) })
}

// MkdirAll implements vfs.FS.
func (f *FS) MkdirAll(name string, perm os.FileMode) error {
	return f.activityOf(name).track(func() error { return f.FS.MkdirAll(name, perm) })
}

// SyncDir implements vfs.FS.
func (f *FS) SyncDir(name string) error {
	return f.activityOf(name).track(func() error { return f.FS.SyncDir(name) })
}

type file struct {
	vfs.File
	activity *activity
	timer    *SyncTimer // may be nil
	clock    clock.Clock
}

// trackTimed is activity.track, and also returns how long the operation took.
func (f *file) trackTimed(op func() error) (time.Duration, error) {
	start := f.clock.Now()
	err := f.activity.track(op)
	took := f.clock.Now().Sub(start)
	f.activity.timeSpent.Add(int64(took))
	f.activity.timed.Add(1)
	return took, err
}

type descriptor interface{ Fd() uintptr }

// osFile keeps the descriptor available for sendfile.
type osFile struct {
	*file
	descriptor
}

// WriteAt implements vfs.File.
func (f *file) WriteAt(p []byte, off int64) (n int, err error) {
	_, err = f.trackTimed(func() error {
		n, err = f.File.WriteAt(p, off)
		return err
	})
	f.activity.written.Add(int64(n))
	return n, err
}

// Truncate implements vfs.File.
func (f *file) Truncate(size int64) error {
	return f.activity.track(func() error { return f.File.Truncate(size) })
}

// Sync implements vfs.File.
func (f *file) Sync() error {
	took, err := f.trackTimed(f.File.Sync)
	if f.timer != nil {
		f.timer.Observe(took)
	}
	return err
}
