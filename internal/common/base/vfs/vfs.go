// Package vfs is the file system as a constructor argument. OS is the real one; vfs/memfs lives in memory and can
// lose power; vfs/errfs lets chosen operations of another FS fail. Queued bounds the threads that a slow disk takes.
//
// Files have no position: all reads and writes name their offset, so that any number of goroutines may use one File.
// A name is only safe after SyncDir of the directory that holds it; bytes are only safe after File.Sync.
//
// Shared counts the users of an open File, and Region is a span of such a file that somebody is about to send: a
// region stays readable when the file is closed by its owner, or deleted, in the meantime.
package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// ErrLocked is returned by FS.Lock when another process holds the lock.
var ErrLocked = errors.New("locked by another process")

// The modes of new files and folders that hold data. Records and credentials are closed to other users in any
// directory, and stay readable for the node's group.
const (
	FileMode fs.FileMode = 0o640
	DirMode  fs.FileMode = 0o750
)

// FS is a file system. Errors are *fs.PathError or *os.LinkError and wrap fs.ErrNotExist, fs.ErrExist or the
// syscall.Errno. Names are slash-separated paths; relative ones start at the process's working directory.
// All methods are safe for concurrent use.
type FS interface {
	// Open opens or creates a regular file; flag is as for os.OpenFile. O_APPEND is not allowed (writes name their offset).
	Open(name string, flag int, perm os.FileMode) (File, error)
	// Remove deletes a file or an empty directory. An open File stays usable.
	Remove(name string) error
	// RemoveAll deletes a tree; a missing one is no error.
	RemoveAll(name string) error
	// Rename replaces newname atomically when it exists and is a file.
	Rename(oldname, newname string) error
	// MkdirAll makes a directory and its parents.
	MkdirAll(name string, perm os.FileMode) error
	// ReadDir lists a directory by name order.
	ReadDir(name string) ([]fs.DirEntry, error)
	Stat(name string) (fs.FileInfo, error)
	// BirthTime returns when a file was created, in nanoseconds since 1970, or 0 where that cannot be told. No program
	// can set it, so a copy of a file has another one.
	BirthTime(name string) (int64, error)
	// SetModTime sets the modification time of a file; a power cut may lose it.
	SetModTime(name string, t time.Time) error
	// SyncDir makes the names in a directory (created, renamed, removed) survive a power cut.
	SyncDir(name string) error
	// SyncVolume makes all bytes and names survive a power cut that were written on the volume of dir since this FS
	// took a Lock in dir. For many files it is far cheaper than to sync each. An error says nothing about the caller's
	// files, because it may be another program's, or the volume may offer no such sync. Sync each file then.
	SyncVolume(dir string) error
	// Session names the time for which dir stays mounted on this machine. If it has the same name before a process
	// died and after, holding the directory's lock proves that this process is gone. It is "" where that cannot be
	// told, as on a volume of another machine.
	// A session may have several names, one on each line, of which any suffices. The first is the one to store.
	Session(dir string) (string, error)
	// Lock creates the file when needed and takes a write lock on it that also excludes a JVM's FileChannel.lock.
	// It does not wait: ErrLocked. Closing lets go; the file stays. A directory has at most one such file.
	Lock(name string) (io.Closer, error)
	// Free says how many bytes the volume of dir has left for us and in all.
	Free(dir string) (free, total uint64, err error)
}

// File is an open file. The real one also offers Fd() uintptr, for sendfile.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Truncate cuts the file, or grows it with zeros.
	Truncate(size int64) error
	// Sync makes the content written so far survive a power cut. It may miss a write that has failed while nobody had
	// the file open; see Written.
	Sync() error
	// StartWriteback begins to write the first n bytes to the disk, where the system allows that. It promises nothing,
	// and the next Sync reports a write that fails later.
	StartWriteback(n int64) error
	Stat() (fs.FileInfo, error)
	// Name is the name given to Open, also after a rename.
	Name() string
	// Stamp returns the file's present stamp, or false if that cannot be told.
	Stamp() (Stamp, bool)
	// Cached reports whether n bytes from off on are in the page cache. It reads nothing, and is false if that cannot be told.
	Cached(off, n int64) bool
	// AdviseSequential asks for more read-ahead, for as long as the file is open.
	AdviseSequential()
	// AdviseUncached asks that later writes bypass the page cache, or stop doing so. It reports whether they now do.
	// Such a write saves processor time, but waits for the disk. It must lie beyond all that is read meanwhile.
	AdviseUncached(isWanted bool) bool
}

// Stamp changes whenever any process writes or truncates a file, also if it restores the modification time. Two changes within
// one tick of the file system's clock may leave the same stamp. Modified is in nanoseconds since 1970, and so is
// Changed, unless it is a small counter.
type Stamp struct{ Size, Changed, Modified int64 }

// ReadFile reads a whole file.
func ReadFile(fsys FS, name string) ([]byte, error) {
	f, err := fsys.Open(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	// One byte more than expected, so that a file that grew meanwhile is noticed and read on.
	data := make([]byte, info.Size()+1)
	n := 0
	for {
		m, err := f.ReadAt(data[n:], int64(n))
		n += m
		if err == io.EOF {
			return data[:n], nil
		}
		if err != nil {
			return nil, err
		}
		data = append(data, make([]byte, len(data))...)
	}
}

// WriteFileAtomic replaces the content of name so that after a power cut either the old or the new content is there:
// name.tmp is written and synced, renamed over name, and the directory is synced.
func WriteFileAtomic(fsys FS, name string, data []byte) error {
	if err := writeFile(fsys, name+staged, data, true); err != nil {
		return err
	}
	if err := CommitStaged(fsys, name); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(name))
}

const staged = ".tmp"

// StagedName is where WriteStaged writes what will become name.
func StagedName(name string) string { return name + staged }

// WriteStaged and CommitStaged are WriteFileAtomic in two steps for many files at once. The caller syncs the volume
// (FS.SyncVolume) after each step; a file is only replaced by bytes that are sure.
func WriteStaged(fsys FS, name string, data []byte) error {
	return writeFile(fsys, name+staged, data, false)
}

// CommitStaged puts in place what WriteStaged wrote.
func CommitStaged(fsys FS, name string) error { return fsys.Rename(name+staged, name) }

func writeFile(fsys FS, name string, data []byte, sync bool) error {
	f, err := OpenOrReplace(fsys, name, os.O_TRUNC)
	if err != nil {
		return err
	}
	if len(data) > 0 {
		if _, err := f.WriteAt(data, 0); OutOfSpace(err) { // the part that was written must not keep its space
			return errors.Join(err, f.Close(), fsys.Remove(name))
		} else if err != nil {
			return errors.Join(err, f.Close())
		}
	}
	if sync {
		if err := f.Sync(); err != nil {
			return errors.Join(err, f.Close())
		}
	}
	return f.Close()
}

// WriteFrom writes content to a file and syncs it, but not its directory. If the write fails, it removes the file.
func WriteFrom(fsys FS, name string, content io.Reader) error {
	f, err := fsys.Open(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, FileMode)
	if err != nil {
		return err
	}
	if _, err = io.Copy(io.NewOffsetWriter(f, 0), content); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, fsys.Remove(name))
	}
	return nil
}

// SameFile reports whether two results of Stat describe one file. A file system other than OS identifies a file by Sys.
func SameFile(a, b fs.FileInfo) bool { return os.SameFile(a, b) || a.Sys() == b.Sys() }

// OutOfSpace reports whether the volume was full or a disk quota was exceeded.
func OutOfSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Exists reports whether name is there. Errors other than fs.ErrNotExist are returned.
func Exists(fsys FS, name string) (bool, error) {
	_, err := fsys.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("does %s exist: %w", name, err)
	}
	return true, nil
}

// IgnoreMissing returns err, or nil if it says that a file does not exist.
func IgnoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
