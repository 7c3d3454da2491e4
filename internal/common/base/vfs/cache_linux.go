//go:build linux && !portable

package vfs

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Stamp implements File.
func (o OSFile) Stamp() (Stamp, bool) {
	var s unix.Stat_t
	if unix.Fstat(int(o.f.Fd()), &s) != nil {
		return Stamp{}, false
	}
	return Stamp{Size: s.Size, Changed: s.Ctim.Nano(), Modified: s.Mtim.Nano()}, true
}

// Cached implements File with cachestat(2), which Linux has from 6.5 on.
func (o OSFile) Cached(off, n int64) bool {
	cached, _ := findPages(o.f.Fd(), off, n)
	return cached
}

// findPages reports whether the page cache has all pages of a range, including those that the disk is still filling.
func findPages(fd uintptr, off, n int64) (cached, known bool) {
	if n <= 0 { // the kernel takes a length of 0 for the whole file
		return true, true
	}
	var s unix.Cachestat_t
	span := unix.CachestatRange{Off: uint64(off), Len: uint64(n)}
	if unix.Cachestat(uint(fd), &span, &s, 0) != nil {
		return false, false
	}
	page := int64(os.Getpagesize())
	return int64(s.Cache) == (off+n-1)/page-off/page+1, true
}

// isLoaded reports whether a read would probably not wait for the disk. Unlike Cached, it is false for pages that
// another reader waits for, and works before Linux 6.5, if the file system supports reads that do not wait.
func isLoaded(f File, off, n int64) bool {
	d, ok := f.(descriptor)
	if !ok || n <= 0 {
		return f.Cached(off, n)
	}
	cached, known := findPages(d.Fd(), off, n)
	if known && !cached {
		return false // on recent kernels the reads below would start to load the pages
	}
	err := errors.Join(peek(d.Fd(), off), peek(d.Fd(), off+n-1))
	return err == nil || cached && !errors.Is(err, unix.EAGAIN)
}

// peek reads one byte, or returns unix.EAGAIN if that would wait for the disk.
func peek(fd uintptr, off int64) error {
	_, err := unix.Preadv2(int(fd), [][]byte{{0}}, off, unix.RWF_NOWAIT)
	return err
}

// AdviseSequential implements File. The kernel doubles its read-ahead window.
func (o OSFile) AdviseSequential() {
	_ = unix.Fadvise(int(o.f.Fd()), 0, 0, unix.FADV_SEQUENTIAL) // reads work without the advice
}

// StartWriteback implements File with sync_file_range(2). It does not wait, which would take errors away from fsync.
func (o OSFile) StartWriteback(n int64) error {
	if n <= 0 { // the kernel takes a length of 0 for the whole file
		return nil
	}
	err := unix.SyncFileRange(int(o.f.Fd()), 0, n, unix.SYNC_FILE_RANGE_WRITE)
	if errors.Is(err, unix.EIO) || errors.Is(err, unix.EROFS) || OutOfSpace(err) {
		return &fs.PathError{Op: "sync_file_range", Path: o.Name(), Err: err}
	}
	return nil // a filter or the file system may refuse the call, and the kernel then writes when it chooses
}
