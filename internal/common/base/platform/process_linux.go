//go:build linux && !portable

package platform

import (
	"os/exec"
	"syscall"

	"github.com/prometheus/procfs"
)

// StartChild starts cmd in its own process group, and has it killed when this process ends for any reason.
// The caller uses wait instead of cmd.Wait.
func StartChild(cmd *exec.Cmd) (wait func() error, err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return cmd.Wait, cmd.Start()
}

// ResidentBytes returns a process's resident memory, or 0 when it has ended.
func ResidentBytes(pid int) int64 {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, err := p.Stat()
	if err != nil {
		return 0
	}
	return int64(stat.ResidentMemory())
}
