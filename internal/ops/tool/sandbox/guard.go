package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// leftovers is what the guard removes when the sandbox's process ends.
type leftovers struct {
	Dir    string
	Target int // for sendSignal; 0 while no program runs
}

// guard is a temporary directory, and the process that removes it if this one is killed.
type guard struct {
	dir     string
	cmd     *exec.Cmd
	pipe    io.Closer
	encoder *json.Encoder
}

func startGuard(args []string) (*guard, error) {
	exe, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(exe, args...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // to survive a kill of our process group
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	g := &guard{cmd: cmd, pipe: pipe, encoder: json.NewEncoder(pipe)}
	g.dir, err = os.MkdirTemp("", "weir-sandbox-")
	if err == nil {
		err = g.setTarget(0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating a temporary directory: %w", err), g.close())
	}
	return g, nil
}

func (g *guard) setTarget(target int) error {
	return g.encoder.Encode(leftovers{Dir: g.dir, Target: target})
}

// close removes the directory itself, because the guard's process may have been killed.
func (g *guard) close() error {
	return errors.Join(os.RemoveAll(g.dir), g.pipe.Close(), g.cmd.Wait())
}

// Guard reads from the sandbox's process until that closes the pipe or dies, and then removes what it has left.
func Guard(pipe io.Reader) error {
	signal.Ignore(forwardedSignals()...) // some CI systems signal every process of a job
	decoder := json.NewDecoder(pipe)
	var last leftovers
	for {
		var next leftovers
		err := decoder.Decode(&next)
		if errors.Is(err, io.EOF) {
			return last.remove()
		}
		if err != nil {
			return err
		}
		last = next
	}
}

func (l leftovers) remove() error {
	var err error
	if l.Target != 0 {
		err = sendSignal(l.Target, syscall.SIGKILL)
	}
	return errors.Join(err, os.RemoveAll(l.Dir))
}
