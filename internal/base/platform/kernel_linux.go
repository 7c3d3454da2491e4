package platform

import (
	"bytes"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// pollPeerClosed is needed because Linux sets POLLHUP only when both directions are closed.
const pollPeerClosed = unix.POLLRDHUP

// Memory returns the size of the machine's memory in bytes, or the container's limit if that is lower.
func Memory() (size int64, ok bool) {
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err == nil {
		size = int64(info.Totalram) * int64(info.Unit)
	}
	// The file is absent outside of cgroup v2, and holds "max" without a limit.
	// lint: a kernel setting, which no simulated disk holds
	if text, err := os.ReadFile("/sys/fs/cgroup/memory.max"); err == nil {
		if limit, err := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64); err == nil && limit > 0 && (size == 0 || limit < size) {
			size = limit
		}
	}
	return size, size > 0
}

// ChangeTime returns when a file's inode last changed.
func ChangeTime(st *syscall.Stat_t) syscall.Timespec { return st.Ctim }
