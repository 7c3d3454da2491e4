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
	if n <= 0 { // the kernel takes a length of 0 for the whole file
		return true
	}
	var s unix.Cachestat_t
	if !mayCallCachestat() || unix.Cachestat(uint(o.f.Fd()), &unix.CachestatRange{Off: uint64(off), Len: uint64(n)}, &s, 0) != nil {
		return false
	}
	page := int64(os.Getpagesize())
	return int64(s.Cache) == (off+n-1)/page-off/page+1
}

// AdviseSequential implements File. The kernel doubles its read-ahead window.
func (o OSFile) AdviseSequential() {
	if mayCallFadvise() {
		_ = unix.Fadvise(int(o.f.Fd()), 0, 0, unix.FADV_SEQUENTIAL) // reads work without the advice
	}
}

// StartWriteback implements File with sync_file_range(2). It does not wait, which would take errors away from fsync.
func (o OSFile) StartWriteback(n int64) error {
	if n <= 0 || !mayCallSyncRange() { // the kernel takes a length of 0 for the whole file
		return nil
	}
	err := unix.SyncFileRange(int(o.f.Fd()), 0, n, unix.SYNC_FILE_RANGE_WRITE)
	if errors.Is(err, unix.EIO) || errors.Is(err, unix.EROFS) || OutOfSpace(err) {
		return &fs.PathError{Op: "sync_file_range", Path: o.Name(), Err: err}
	}
	return nil // a filter or the file system may refuse the call, and the kernel then writes when it chooses
}
