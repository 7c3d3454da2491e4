package zookeeper

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

const timeout = 40 * time.Second

// process is a program that runs until the test ends, with its standard output and error in one file.
type process struct {
	t     *testing.T
	cmd   *exec.Cmd
	stdin io.WriteCloser
	log   string
	done  chan struct{}
}

func launch(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	log, err := os.CreateTemp(cmd.Dir, "output-*.log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	p := &process{t: t, cmd: cmd, log: log.Name(), done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL} // zkCli.sh runs Java as a child
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // the result is in ProcessState
	}()
	t.Cleanup(p.kill)
	return p
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *process) kill() {
	if !p.exited() {
		_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL) // fails only if it has just exited
	}
	<-p.done
}

func (p *process) output() string {
	text, err := os.ReadFile(p.log)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(text)
}

func (p *process) send(text string) {
	p.t.Helper()
	if _, err := io.WriteString(p.stdin, text); err != nil {
		p.t.Fatalf("%v: %v\n%s", p.cmd.Args, err, p.output())
	}
}

func (p *process) waitFor(text string) {
	p.t.Helper()
	testnode.Until(p.t, timeout, fmt.Sprintf("%v prints %s", p.cmd.Args, text), func() error {
		exited, output := p.exited(), p.output()
		if strings.Contains(output, text) {
			return nil
		}
		if exited {
			p.t.Fatalf("%v exited without printing %s:\n%s", p.cmd.Args, text, output)
		}
		return fmt.Errorf("so far:\n%s", output)
	})
}

// finish sends the last input and returns the output and exit code.
func (p *process) finish(input string) (string, int) {
	p.t.Helper()
	if input != "" {
		p.send(input)
	}
	p.stdin.Close()
	select {
	case <-p.done:
	case <-time.After(timeout):
		p.t.Fatalf("%v does not exit:\n%s", p.cmd.Args, p.output())
	}
	return p.output(), p.cmd.ProcessState.ExitCode()
}
