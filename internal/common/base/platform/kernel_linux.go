package platform

import (
	"math"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// pollPeerClosed is needed because Linux sets POLLHUP only when both directions are closed.
const pollPeerClosed = unix.POLLRDHUP

// FindMemoryLimit returns the lowest of the machine's memory, the limits on the process's cgroup path and its resource limits.
func FindMemoryLimit() MemoryLimit {
	var m MemoryLimit
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err == nil {
		m.lower(int64(info.Totalram)*int64(info.Unit), "machine")
	}
	// lint: kernel settings, which no simulated disk holds
	m.lowerToCgroups(os.DirFS("/"))
	for resource, name := range map[int]string{unix.RLIMIT_DATA: "ulimit -d", unix.RLIMIT_AS: "ulimit -v"} {
		var r unix.Rlimit
		if err := unix.Getrlimit(resource, &r); err == nil && r.Cur <= math.MaxInt64 {
			m.lower(int64(r.Cur), name)
		}
	}
	return m
}

// ChangeTime returns when a file's inode last changed.
func ChangeTime(st *syscall.Stat_t) syscall.Timespec { return st.Ctim }
