package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// OS is the machine's file system.
func OS() FS { return osFS{volumes: new(sync.Map), buffers: new(sync.Pool)} }

type osFS struct {
	volumes *sync.Map  // what SyncVolume needs, by the path of each locked directory
	buffers *sync.Pool // for uncached writes
}

// OSFile is what OS opens: an *os.File, with its descriptor for sendfile(2).
type OSFile struct {
	f      *os.File
	direct *directState
}

// directState is what AdviseUncached has asked for, and has found out.
type directState struct {
	isOn    atomic.Bool
	support atomic.Int32
	buffers *sync.Pool
}

const (
	directUntried int32 = iota
	directWorks
	directRefused
)

var _ interface {
	File
	Fd() uintptr
} = OSFile{}

func (o OSFile) ReadAt(p []byte, off int64) (int, error) { return o.f.ReadAt(p, off) }
func (o OSFile) Close() error                            { return o.f.Close() }
func (o OSFile) Truncate(size int64) error               { return o.f.Truncate(size) }
func (o OSFile) Stat() (fs.FileInfo, error)              { return o.f.Stat() }
func (o OSFile) Name() string                            { return o.f.Name() }

// WriteAt implements File.
func (o OSFile) WriteAt(p []byte, off int64) (int, error) {
	if o.direct.isOn.Load() {
		return o.writeUncached(p, off)
	}
	return o.f.WriteAt(p, off)
}

// Fd is the descriptor; valid until Close.
func (o OSFile) Fd() uintptr { return o.f.Fd() }

func (o osFS) Open(name string, flag int, perm os.FileMode) (File, error) {
	if flag&os.O_APPEND != 0 {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	// os.OpenFile offers every file to the network poller, which takes five system calls and fails for files on a disk.
	for {
		fd, err := unix.Open(name, flag|unix.O_CLOEXEC, uint32(perm.Perm()))
		if err == nil {
			return OSFile{os.NewFile(uintptr(fd), name), &directState{buffers: o.buffers}}, nil
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, &fs.PathError{Op: "open", Path: name, Err: err}
		}
	}
}

func (osFS) Remove(name string) error                     { return os.Remove(name) }
func (osFS) RemoveAll(name string) error                  { return os.RemoveAll(name) }
func (osFS) Rename(oldname, newname string) error         { return os.Rename(oldname, newname) }
func (osFS) MkdirAll(name string, perm os.FileMode) error { return os.MkdirAll(name, perm) }
func (osFS) ReadDir(name string) ([]fs.DirEntry, error)   { return os.ReadDir(name) }
func (osFS) Stat(name string) (fs.FileInfo, error)        { return os.Stat(name) }
func (osFS) SetModTime(name string, t time.Time) error    { return os.Chtimes(name, time.Time{}, t) }

func (osFS) SyncDir(name string) error {
	d, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// lockFile opens name and write-locks all of it with the given fcntl command.
func lockFile(name string, command int) (*os.File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, FileMode)
	if err != nil {
		return nil, err
	}
	lock := unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}
	if err := unix.FcntlFlock(f.Fd(), command, &lock); err != nil {
		return nil, errors.Join(lockError(name, err), f.Close())
	}
	return f, nil
}

func lockError(name string, err error) error {
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		err = ErrLocked
	}
	return &fs.PathError{Op: "lock", Path: name, Err: err}
}

// Transferred is how many bytes a block device has read and written, for all its users.
type Transferred struct{ Read, Written int64 }

func (osFS) Free(dir string) (free, total uint64, err error) {
	var s unix.Statfs_t
	for {
		err = unix.Statfs(dir, &s)
		if !errors.Is(err, unix.EINTR) {
			break
		}
	}
	if err != nil {
		return 0, 0, &fs.PathError{Op: "statfs", Path: dir, Err: err}
	}
	block := blockSize(&s)
	return s.Bavail * block, s.Blocks * block, nil
}
