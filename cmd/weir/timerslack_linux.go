//go:build linux && !portable

package main

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may end a timed sleep; the default is 50 µs. While a node is busy, the Go runtime's monitor
// thread sleeps 20 µs at a time, and these wake-ups are half of all context switches. Go's own timers are no finer than 1 ms here.
// A larger value would delay the replacement of threads that block in a disk operation.
const timerSlack = 250 * time.Microsecond

// widenTimerSlack sets timerSlack for all threads, present and future. It fails in a binary that uses cgo.
func widenTimerSlack() error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack.Nanoseconds()), 0); errno != 0 {
		return errno
	}
	return nil
}
