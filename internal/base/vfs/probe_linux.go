//go:build linux && !portable

package vfs

import (
	"errors"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// mayCallCachestat reports whether the process survives cachestat(2). The call is recent, so a seccomp filter may not list it,
// and a systemd unit's filter kills by default. Under a filter a child process therefore tries it first.
var mayCallCachestat = sync.OnceValue(func() bool {
	if mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0); err != nil || mode == unix.SECCOMP_MODE_DISABLED {
		return err == nil || errors.Is(err, unix.EINVAL) // a kernel without seccomp
	}
	pid, errno := forkAndCallCachestat()
	if errno != 0 {
		return false
	}
	for {
		var status unix.WaitStatus
		if _, err := unix.Wait4(int(pid), &status, unix.WALL, nil); !errors.Is(err, unix.EINTR) {
			return err == nil && status.Exited() && status.ExitStatus() == 0
		}
	}
})

// forkAndCallCachestat returns the id of a child that makes the call and exits. The child has no Go runtime, so this must not
// grow the stack or call anything but the kernel. It sends no SIGCHLD, so that no other part of the program reaps it.
//
//go:nosplit
//go:norace
func forkAndCallCachestat() (uintptr, syscall.Errno) {
	pid, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, 0, 0, 0, 0, 0, 0)
	if errno != 0 || pid != 0 {
		return pid, errno
	}
	// Only survival counts. A killed child must not leave a core dump of the broker's memory.
	_, _, _ = syscall.RawSyscall6(unix.SYS_PRCTL, unix.PR_SET_DUMPABLE, 0, 0, 0, 0, 0)
	_, _, _ = syscall.RawSyscall6(unix.SYS_CACHESTAT, ^uintptr(0), 0, 0, 0, 0, 0)
	for {
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 0, 0, 0, 0, 0, 0)
	}
}
