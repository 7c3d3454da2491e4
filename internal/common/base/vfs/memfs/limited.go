package memfs

import (
	"os"
	"path"
	"syscall"

	"weir/internal/common/base/vfs"
)

// inodeBytes is what a file or directory costs besides its name and content.
const inodeBytes = 64

// Volume is a part of a file system with a capacity of its own. It holds no usage, so it stays valid after Crash.
type Volume struct {
	Dirs     []string
	Capacity int64
	Foreign  int64    // bytes that other programs use
	Counted  []string // unless empty, only these folders below Dirs take up room
}

// Room returns the free bytes of a volume. It is negative if a power cut has brought back more files than fit.
func (f *FS) Room(v *Volume) int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	room := v.Capacity - v.Foreign
	counted := v.Counted
	if len(counted) == 0 {
		counted = v.Dirs
	}
	for _, dir := range counted {
		if n, err := f.walkLocked(split(dir)); err == nil { // a missing directory uses nothing
			room -= n.measure()
		}
	}
	return room
}

func (n *node) measure() int64 {
	n.mu.Lock()
	size := inodeBytes + int64(len(n.data))
	n.mu.Unlock()
	for name, child := range n.names {
		size += int64(len(name)) + child.measure()
	}
	return size
}

// Limited is a file system on which data, names and new files need space, as on ext4 and XFS. Each change measures its whole
// volume, and concurrent changes may exceed the capacity together.
type Limited struct {
	*FS
	VolumeOf func(name string) *Volume // returns nil where there is no limit
}

// lacksRoom reports whether a name is new, and does not fit together with extra bytes.
func (l Limited) lacksRoom(name string, extra int64) bool {
	v := l.VolumeOf(name)
	if v == nil {
		return false
	}
	_, err := l.Stat(name)
	return err != nil && l.Room(v) < int64(len(path.Base(name)))+extra
}

// Open implements vfs.FS.
func (l Limited) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	if flag&os.O_CREATE != 0 && l.lacksRoom(name, inodeBytes) {
		return nil, pathErr("open", name, syscall.ENOSPC)
	}
	f, err := l.FS.Open(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return limitedFile{f, l}, nil
}

// MkdirAll implements vfs.FS.
func (l Limited) MkdirAll(name string, perm os.FileMode) error {
	if l.lacksRoom(name, inodeBytes) {
		return pathErr("mkdir", name, syscall.ENOSPC)
	}
	return l.FS.MkdirAll(name, perm)
}

// Rename implements vfs.FS. The new name needs its space before the old one is removed.
func (l Limited) Rename(from, to string) error {
	if l.lacksRoom(to, 0) {
		if _, err := l.Stat(from); err != nil {
			return err
		}
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: syscall.ENOSPC}
	}
	return l.FS.Rename(from, to)
}

// Free implements vfs.FS.
func (l Limited) Free(dir string) (free, total uint64, err error) {
	if v := l.VolumeOf(dir); v != nil {
		return uint64(max(l.Room(v), 0)), uint64(v.Capacity), nil
	}
	return l.FS.Free(dir)
}

type limitedFile struct {
	vfs.File
	fs Limited
}

// WriteAt implements vfs.File. It writes what fits.
func (f limitedFile) WriteAt(p []byte, off int64) (int, error) {
	v := f.fs.VolumeOf(f.Name())
	if v == nil {
		return f.File.WriteAt(p, off)
	}
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	fits := max(0, info.Size()+max(f.fs.Room(v), 0)-off)
	n, err := f.File.WriteAt(p[:min(int64(len(p)), fits)], off)
	if err == nil && n < len(p) {
		err = pathErr("write", f.Name(), syscall.ENOSPC)
	}
	return n, err
}
