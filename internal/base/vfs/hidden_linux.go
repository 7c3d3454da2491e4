//go:build linux && !portable

package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// FindHiddenSpace returns the usable bytes on the volume of f, with those that FS.Free leaves out. It returns 0 where it knows of
// none. With release it may sync the volume, and nothing else may write to f meanwhile.
func FindHiddenSpace(f File, release bool) (uint64, error) {
	d, ok := f.(interface{ Fd() uintptr })
	if !ok {
		return 0, nil
	}
	var s unix.Statfs_t
	fd := int(d.Fd())
	if err := unix.Fstatfs(fd, &s); err != nil {
		return 0, err
	}
	switch {
	case s.Type == unix.EXT4_SUPER_MAGIC && os.Geteuid() == 0:
		// Root may use the reserved blocks, but for those that ext4 keeps for itself: 2 % of the device, up to 4096.
		return (s.Bfree - min(s.Bfree, s.Blocks/32, 4096)) * uint64(s.Bsize), nil
	case s.Type == unix.XFS_SUPER_MAGIC:
		var err error
		if release {
			err = errors.Join(releasePreallocation(f, fd), unix.Fstatfs(fd, &s))
		}
		return s.Bavail * uint64(s.Bsize), err
	}
	return 0, nil
}

// releasePreallocation frees what XFS holds beyond the ends of growing files, which may be as much as their size. XFS does
// that for clean files when an allocation fails. One that is too large fails as a whole, so it takes no space from other writers.
func releasePreallocation(f File, fd int) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := unix.Syncfs(fd); err != nil {
		return err
	}
	err = unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, info.Size(), 1<<30)
	if OutOfSpace(err) || errors.Is(err, unix.EINTR) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return errors.Join(err, f.Truncate(info.Size()))
}
