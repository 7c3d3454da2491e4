package platform

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// pollPeerClosed is POLLHUP, which macOS sets as soon as the peer's FIN arrives.
const pollPeerClosed = unix.POLLHUP

// FindMemoryLimit returns the machine's memory.
func FindMemoryLimit() MemoryLimit {
	n, err := unix.SysctlUint64("hw.memsize")
	if err != nil {
		return MemoryLimit{}
	}
	return MemoryLimit{int64(n), "machine"}
}

// ChangeTime returns when a file's inode last changed.
func ChangeTime(st *syscall.Stat_t) syscall.Timespec { return st.Ctimespec }
