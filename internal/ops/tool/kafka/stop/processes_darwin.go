package stop

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// systemProcesses asks the kernel, because ps does not show where an argument with spaces ends.
func systemProcesses() ([]process, error) {
	all, err := unix.SysctlKinfoProcSlice("kern.proc.all")
	if err != nil {
		return nil, err
	}
	var out []process
	for _, p := range all {
		pid := int(p.Proc.P_pid)
		raw, err := unix.SysctlRaw("kern.procargs2", pid)
		if err != nil { // it has ended since, or is another user's
			continue
		}
		if args := parseProcArgs(raw); len(args) > 0 {
			out = append(out, process{pid: pid, args: args, cwd: func() (string, error) { return workingDirectory(pid) }})
		}
	}
	return out, nil
}

// workingDirectory uses lsof, which is part of macOS: the system call for it needs cgo.
func workingDirectory(pid int) (string, error) {
	out, err := exec.Command("/usr/sbin/lsof", "-a", "-p", strconv.Itoa(pid), "-d", "cwd", "-Fn").Output()
	if err != nil {
		return "", err
	}
	_, dir, ok := strings.Cut(string(out), "\nn")
	if !ok {
		return "", fmt.Errorf("lsof shows no working directory of process %d", pid)
	}
	return strings.TrimSuffix(dir, "\n"), nil
}
