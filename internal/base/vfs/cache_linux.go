//go:build linux && !portable

package vfs

import (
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
