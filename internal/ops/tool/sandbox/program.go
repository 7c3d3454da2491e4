package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// These exit codes are those of shells.
const (
	cannotRunCode  = 126
	notFoundCode   = 127
	signalCodeBase = 128
)

// Outcome says how the program ended.
type Outcome struct {
	Code   int
	Signal syscall.Signal // 0 unless a signal ended it
}

func endedBy(sig syscall.Signal) Outcome {
	return Outcome{Code: signalCodeBase + int(sig), Signal: sig}
}

func explainStartFailure(name string, err error) (Outcome, error) {
	code := cannotRunCode
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		code = notFoundCode
	}
	return Outcome{Code: code}, fmt.Errorf("cannot run %s: %w", name, cmp.Or(errors.Unwrap(err), err))
}

// forwardedSignals leaves out those that are ignored, as under nohup, so that the program ignores them too.
func forwardedSignals() []os.Signal {
	all := []os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2}
	return slices.DeleteFunc(all, signal.Ignored)
}

// runProgram passes signals on until the program ends. Many test runners skip their cleanup at a second interrupt, so
// the program must not get one both directly and from us. Without a terminal, it therefore has its own process group.
// At a terminal it stays in ours, so that it can read the keyboard and Ctrl-Z stops both.
func runProgram(args, env []string, signals <-chan os.Signal, guard *guard) (Outcome, error) {
	_, hasTerminal := findForegroundGroup()
	cmd := exec.Command(args[0], args[1:]...)
	if errors.Is(cmd.Err, exec.ErrDot) { // shells accept a relative folder in PATH, such as node_modules/.bin
		cmd.Err = nil
	}
	cmd.Env = env
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !hasTerminal}
	if len(signals) > 0 {
		sig := <-signals
		return endedBy(sig.(syscall.Signal)), nil
	}
	if err := cmd.Start(); err != nil {
		return explainStartFailure(args[0], err)
	}
	target := cmd.Process.Pid
	if !hasTerminal {
		target = -target
	}
	problems := guard.setTarget(target)
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case sig := <-signals:
			if !isFromKeyboard(sig) {
				problems = errors.Join(problems, sendSignal(target, sig.(syscall.Signal)))
			}
		case err := <-ended:
			if !hasTerminal {
				endGroup(target)
			}
			problems = errors.Join(problems, guard.setTarget(0))
			if cmd.ProcessState == nil {
				return Outcome{}, errors.Join(problems, err)
			}
			status := cmd.ProcessState.Sys().(syscall.WaitStatus)
			if status.Signaled() {
				return endedBy(status.Signal()), problems
			}
			return Outcome{Code: status.ExitStatus()}, problems
		}
	}
}

// endGroup ends the processes that the program has left, which would keep a CI job's output open.
// An error of kill means that none remains which we may signal.
func endGroup(target int) {
	const gracePeriod, pollInterval = 2 * time.Second, 10 * time.Millisecond
	deadline := time.Now().Add(gracePeriod)
	err := unix.Kill(target, unix.SIGTERM)
	for err == nil && time.Now().Before(deadline) {
		time.Sleep(pollInterval)
		err = unix.Kill(target, 0)
	}
	if err == nil {
		_ = unix.Kill(target, unix.SIGKILL)
	}
}

// isFromKeyboard reports whether the terminal can have sent sig to our whole group. Go does not reveal the sender.
func isFromKeyboard(sig os.Signal) bool {
	group, ok := findForegroundGroup()
	return ok && group == syscall.Getpgrp() && (sig == unix.SIGINT || sig == unix.SIGQUIT)
}

// findForegroundGroup returns the process group that has the controlling terminal, if there is such a terminal.
func findForegroundGroup() (group int, ok bool) {
	fd, err := unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, false
	}
	defer unix.Close(fd)
	group, err = unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	return group, err == nil
}

// sendSignal signals a process, or a group if target is negative. It may have ended already.
func sendSignal(target int, sig syscall.Signal) error {
	err := unix.Kill(target, sig)
	if err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("sending %s to the program: %w", unix.SignalName(sig), err)
	}
	return nil
}
