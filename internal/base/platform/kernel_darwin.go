package platform

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// pollPeerClosed is POLLHUP, which macOS sets as soon as the peer's FIN arrives.
const pollPeerClosed = unix.POLLHUP

// Memory returns the size of the machine's memory in bytes.
func Memory() (size int64, ok bool) {
	n, err := unix.SysctlUint64("hw.memsize")
	return int64(n), err == nil && n > 0
}

// ChangeTime returns when a file's inode last changed.
func ChangeTime(st *syscall.Stat_t) syscall.Timespec { return st.Ctimespec }
