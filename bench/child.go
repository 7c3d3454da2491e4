package bench

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
)

// child is the benchmark's own binary in another role, which TestMain takes from an environment variable.
type child struct {
	pid    int
	stdout *bufio.Reader
	stop   func() // also runs when the test ends
}

func (b *Bench) startChild(variable, value string) *child {
	b.Helper()
	self, err := os.Executable()
	b.check(err)
	cmd := exec.Command(self)
	cmd.Env, cmd.Stderr = append(os.Environ(), variable+"="+value), os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stdout, err := cmd.StdoutPipe()
	b.check(err)
	b.check(cmd.Start())
	stop := sync.OnceFunc(func() {
		b.check(cmd.Process.Kill())
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			b.Errorf("the process with %s ended early: %v", variable, err)
		}
	})
	b.Cleanup(stop)
	return &child{pid: cmd.Process.Pid, stdout: bufio.NewReader(stdout), stop: stop}
}

// readLine fails the test if the child has ended.
func (b *Bench) readLine(c *child) string {
	b.Helper()
	line, err := c.stdout.ReadString('\n')
	b.check(err)
	return strings.TrimSpace(line)
}
