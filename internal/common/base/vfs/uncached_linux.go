//go:build linux && !portable

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// An uncached write sends its whole pages straight to the disk, with O_DIRECT. The parts of a page at its two ends go
// through the page cache, so that the file keeps its exact size, and no page is ever written in both ways.
//
// For example, 10,000 bytes at position 1,000 become a cached write up to 4,096, a direct one up to 8,192, and a cached
// one up to 11,000. Like any write, it is durable only after a Sync.

// directBuffer is what one direct write takes. A follower's fetch has about as much for each partition. It is aligned
// as O_DIRECT requires, because Go begins each large allocation at a page.
type directBuffer [1 << 20]byte

// AdviseUncached implements File for ext4 and XFS. Other file systems refuse O_DIRECT, only imitate it, or give up
// their compression or checksums for it.
func (o OSFile) AdviseUncached(isWanted bool) bool {
	support := o.direct.support.Load()
	if isWanted && support == directUntried {
		support = findDirectSupport(int(o.f.Fd()))
		o.direct.support.Store(support)
	}
	isOn := isWanted && support == directWorks
	o.direct.isOn.Store(isOn)
	return isOn
}

func findDirectSupport(fd int) int32 {
	var s unix.Statfs_t
	err := unix.Fstatfs(fd, &s)
	if err == nil && (s.Type == unix.EXT4_SUPER_MAGIC || s.Type == unix.XFS_SUPER_MAGIC) {
		return directWorks
	}
	return directRefused
}

func (o OSFile) writeUncached(p []byte, off int64) (int, error) {
	page := os.Getpagesize()
	head := (page - int(off%int64(page))) % page
	whole := max(len(p)-head, 0) / page * page
	if whole == 0 {
		return o.f.WriteAt(p, off)
	}
	n, err := o.f.WriteAt(p[:head], off)
	if err != nil {
		return n, err
	}
	// The direct write stores the file's new size. If the cached bytes before it came later, a power cut would leave a
	// hole before intact data, which looks like damage.
	if err := o.StartWriteback(off + int64(head)); err != nil {
		return n, err
	}
	direct, err := o.writeDirect(p[head:head+whole], off+int64(head))
	n += direct
	if err != nil {
		return n, err
	}
	rest, err := o.f.WriteAt(p[n:], off+int64(n))
	return n + rest, err
}

// writeDirect writes whole pages. It returns early, without an error, if the rest has to go through the cache.
func (o OSFile) writeDirect(p []byte, off int64) (n int, err error) {
	// O_DIRECT applies to all users of a descriptor, so this write has its own. The file may have another name now.
	fd, err := unix.Open("/proc/self/fd/"+strconv.Itoa(int(o.f.Fd())), unix.O_WRONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
	if err != nil {
		if !OutOfDescriptors(err) {
			o.direct.support.Store(directRefused)
		}
		return 0, nil
	}
	defer unix.Close(fd) // it holds no data, and the next Sync covers the size
	buffer, isReused := o.direct.buffers.Get().(*directBuffer)
	if !isReused {
		buffer = new(directBuffer)
	}
	defer o.direct.buffers.Put(buffer)
	for n < len(p) {
		chunk := buffer[:copy(buffer[:], p[n:])]
		written, err := unix.Pwrite(fd, chunk, off+int64(n))
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EINVAL): // the device needs a larger alignment
			o.direct.support.Store(directRefused)
			return n, nil
		case err != nil:
			return n, &fs.PathError{Op: "write", Path: o.Name(), Err: err}
		case written < len(chunk): // the cached write of the rest meets the cause
			return n + written, nil
		default:
			n += written
		}
	}
	return n, nil
}
