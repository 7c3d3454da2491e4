//go:build linux && !portable

package vfs

import (
	"errors"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// A seccomp filter that was written for an earlier build may lack these calls, and a systemd unit's filter kills by default.
var (
	mayCallCachestat = sync.OnceValue(func() bool { return survives(unix.SYS_CACHESTAT) })
	mayCallFadvise   = sync.OnceValue(func() bool { return survives(unix.SYS_FADVISE64) })
	mayCallSplice    = sync.OnceValue(func() bool { return survives(unix.SYS_PIPE2) && survives(unix.SYS_SPLICE) })

	mayCallSyncRange = sync.OnceValue(func() bool { return survives(unix.SYS_SYNC_FILE_RANGE) })
	mayCallPreadv2   = sync.OnceValue(func() bool { return survives(unix.SYS_PREADV2) })
)

// MaySplice reports whether the process outlives pipe2(2) and splice(2).
func MaySplice() bool { return mayCallSplice() }

// survives reports whether the process outlives a system call. Under a filter a child process tries it, with an invalid
// first argument.
func survives(call uintptr) bool {
	if mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0); err != nil || mode == unix.SECCOMP_MODE_DISABLED {
		return err == nil || errors.Is(err, unix.EINVAL) // a kernel without seccomp
	}
	pid, err := startProbe(call)
	if err != nil {
		return false
	}
	for {
		var status unix.WaitStatus
		if _, err := unix.Wait4(pid, &status, unix.WALL, nil); !errors.Is(err, unix.EINTR) {
			return err == nil && status.Exited() && status.ExitStatus() == 0
		}
	}
}

// startProbe forks with all signals blocked. The child inherits Go's handlers without the other threads, so a handler could
// wait for a lock forever. The kernel kills a process that blocks the SIGSYS of a filter that traps.
func startProbe(call uintptr) (pid int, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var all, before unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	if err := unix.PthreadSigmask(unix.SIG_SETMASK, &all, &before); err != nil {
		return 0, err
	}
	child, errno := forkAndCall(call)
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil) // it has just worked with the same kind of arguments
	if errno != 0 {
		return 0, errno
	}
	return int(child), nil
}

// forkAndCall returns the id of a child that makes the call and exits. The child has no Go runtime, so this must not
// grow the stack or call anything but the kernel. It sends no SIGCHLD, so that no other part of the program reaps it.
//
//go:nosplit
//go:norace
func forkAndCall(call uintptr) (uintptr, syscall.Errno) {
	pid, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, 0, 0, 0, 0, 0, 0)
	if errno != 0 || pid != 0 {
		return pid, errno
	}
	// Only survival counts. A killed child must not leave a core dump of the broker's memory.
	_, _, _ = syscall.RawSyscall6(unix.SYS_PRCTL, unix.PR_SET_DUMPABLE, 0, 0, 0, 0, 0)
	_, _, _ = syscall.RawSyscall6(call, ^uintptr(0), 0, 0, 0, 0, 0)
	for {
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 0, 0, 0, 0, 0, 0)
	}
}
