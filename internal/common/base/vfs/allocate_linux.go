//go:build linux && !portable

package vfs

import (
	"errors"

	"golang.org/x/sys/unix"
)

// MeasureUnused returns the unused bytes on the volume of f, including those that only some users may take. It returns 0 if f is
// not a file of the operating system.
func MeasureUnused(f File) (uint64, error) {
	d, ok := f.(interface{ Fd() uintptr })
	if !ok {
		return 0, nil
	}
	var s unix.Statfs_t
	err := unix.Fstatfs(int(d.Fd()), &s)
	return s.Bfree * blockSize(&s), err
}

// CanAllocate reports whether f could grow by size bytes, by taking them for a moment. Nothing else may write to f meanwhile.
// A refusal costs a sync of the volume. The result is false if f is not a file of the operating system.
func CanAllocate(f File, size int64) (bool, error) {
	d, ok := f.(interface{ Fd() uintptr })
	if !ok {
		return false, nil
	}
	fd := int(d.Fd())
	err := allocateBriefly(f, fd, size)
	if OutOfSpace(err) {
		// XFS holds space beyond the ends of growing files, up to their size. It gives up only that of clean files.
		// An error of this sync may be another program's. If it is ours, the syncs that we rely on report it too.
		_ = unix.Syncfs(fd)
		err = allocateBriefly(f, fd, size)
	}
	if OutOfSpace(err) {
		return false, nil
	}
	return err == nil, err
}

// ReleasePreallocated makes XFS give up the space that it holds beyond the ends of growing files, by asking for more
// than the volume has. That costs a sync of the volume. It returns false on other file systems.
func ReleasePreallocated(f File) (bool, error) {
	d, ok := f.(interface{ Fd() uintptr })
	if !ok {
		return false, nil
	}
	var s unix.Statfs_t
	if err := unix.Fstatfs(int(d.Fd()), &s); err != nil || s.Type != unix.XFS_SUPER_MAGIC {
		return false, err
	}
	_, err := CanAllocate(f, int64(s.Blocks*blockSize(&s)))
	return true, err
}

func allocateBriefly(f File, fd int, size int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	for {
		// The file's size grows too, so that its owner notices what a crash leaves.
		if err := unix.Fallocate(fd, 0, info.Size(), size); !errors.Is(err, unix.EINTR) {
			return errors.Join(err, f.Truncate(info.Size()))
		}
	}
}
