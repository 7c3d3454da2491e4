package pace

import "golang.org/x/sys/unix"

// yieldCore runs the threads that wait for this core, if there are any.
func yieldCore() { unix.SyscallNoError(unix.SYS_SCHED_YIELD, 0, 0, 0) }
