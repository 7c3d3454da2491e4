//go:build !linux || portable

package platform

import (
	"errors"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
)

// StartChild starts cmd in its own process group, and has it killed when this process ends for any reason.
// The caller uses wait instead of cmd.Wait.
func StartChild(cmd *exec.Cmd) (wait func() error, err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	// The guard reads from a pipe that only this process holds: a line dismisses it, and end of file means that we have died.
	guard := exec.Command("/bin/sh", "-c", `read -r line || kill -KILL "$0"`, strconv.Itoa(cmd.Process.Pid))
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := guard.StdinPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return nil, errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	return func() error {
		err := cmd.Wait()
		_, dismissErr := io.WriteString(pipe, "\n")
		return errors.Join(err, dismissErr, guard.Wait())
	}, nil
}

// ResidentBytes returns a process's resident memory, or 0 when it has ended.
func ResidentBytes(pid int) int64 {
	out, err := exec.Command("ps", "-o", "rss=", "-p", strconv.Itoa(pid)).Output()
	if err != nil {
		return 0
	}
	kib, err := strconv.ParseInt(strings.TrimSpace(string(out)), 10, 64)
	if err != nil {
		return 0
	}
	return kib << 10
}
