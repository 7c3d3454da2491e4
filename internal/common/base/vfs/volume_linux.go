//go:build linux && !portable

package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// volume syncs the volume of a locked directory.
//
// Linux remembers one write error for a whole volume, whoever wrote the file. syncfs(2) reports it once to each
// descriptor that was open at the time, and to a newer one only if nobody has seen it yet. So the descriptor is that of
// the lock, which is older than every write of ours. Even so, an error may be another program's, and a success after
// it says nothing about the file that has failed. The first error therefore ends the use of syncfs.
type volume struct {
	syncAll func() error

	mu     sync.Mutex // makes a sync wait for the result of the one before, which may have taken its error
	failed error
}

func (v *volume) sync() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.failed == nil {
		v.failed = v.syncAll()
	}
	return v.failed
}

// SyncVolume implements FS.
func (o osFS) SyncVolume(dir string) error {
	v, isLocked := o.volumes.Load(filepath.Clean(dir))
	if !isLocked {
		return errors.ErrUnsupported
	}
	if err := v.(*volume).sync(); err != nil {
		return fmt.Errorf("%w: %w", errors.ErrUnsupported, &fs.PathError{Op: "syncfs", Path: dir, Err: err})
	}
	return nil
}

// watchVolume lets SyncVolume work for the directory of a lock, until the result is closed.
func (o osFS) watchVolume(lock *os.File) io.Closer {
	var s unix.Statfs_t
	if unix.Fstatfs(int(lock.Fd()), &s) != nil || !trustsSyncfs(uint32(s.Type)) {
		return lock
	}
	dir := filepath.Dir(lock.Name())
	v := &volume{syncAll: func() error { return syncVolumeOf(lock) }}
	o.volumes.Store(dir, v)
	return watchedLock{lock, func() { o.volumes.CompareAndDelete(dir, v) }}
}

type watchedLock struct {
	file   *os.File
	forget func()
}

func (l watchedLock) Close() error {
	l.forget()
	return l.file.Close()
}

// trustsSyncfs reports whether syncfs(2) is known to sync a kind of file system, and to report its failed writes. On
// FUSE it may succeed without asking the server, and an overlay does not pass on the errors of the volume below it.
func trustsSyncfs(kind uint32) bool {
	switch kind {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return kernelAtLeast(5, 8) // the first to report failed writes
	case unix.BTRFS_SUPER_MAGIC:
		return kernelAtLeast(5, 17) // the first to report a failed commit
	}
	return false
}

func syncVolumeOf(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	closed := conn.Control(func(fd uintptr) { err = unix.Syncfs(int(fd)) })
	if err := errors.Join(closed, err); err != nil {
		return err
	}
	// Only an fsync fails on every kernel if the file system has shut down, or has made itself read-only.
	return f.Sync()
}

// kernelAtLeast compares the running kernel's version; false when it cannot be read.
func kernelAtLeast(major, minor int) bool {
	var uts unix.Utsname
	if unix.Uname(&uts) != nil {
		return false
	}
	var a, b int
	if n, _ := fmt.Sscanf(unix.ByteSliceToString(uts.Release[:]), "%d.%d", &a, &b); n != 2 {
		return false
	}
	return a > major || a == major && b >= minor
}
