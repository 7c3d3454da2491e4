package platform

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestMemory(t *testing.T) {
	total := FindMemoryLimit().Bytes
	if used := ResidentBytes(os.Getpid()); used < 1<<20 || used > total {
		t.Errorf("%d bytes resident of %d", used, total)
	}
}

func TestWaitReturnsExitStatus(t *testing.T) {
	for script, fails := range map[string]bool{"exit 0": false, "exit 3": true} {
		wait, err := StartChild(exec.Command("/bin/sh", "-c", script))
		must(t, err)
		if err := wait(); (err != nil) != fails {
			t.Errorf("%s: %v", script, err)
		}
	}
}

// The test binary runs again as the parent. Its child would print "survived" to the pipe that all of them share.
func TestChildDiesWithParent(t *testing.T) {
	const variable = "PLATFORM_TEST_PARENT"
	if os.Getenv(variable) != "" {
		child := exec.Command("/bin/sh", "-c", "read -r line; echo survived")
		child.Stdin, child.Stdout = os.Stdin, os.Stdout
		wait, err := StartChild(child)
		must(t, err)
		_, err = os.Stdout.WriteString("started\n")
		must(t, err)
		must(t, wait())
		return
	}
	parent := exec.Command(os.Args[0], "-test.run=^TestChildDiesWithParent$")
	parent.Env = append(os.Environ(), variable+"=1")
	pipe, err := parent.StdoutPipe()
	must(t, err)
	stdin, err := parent.StdinPipe()
	must(t, err)
	defer time.AfterFunc(20*time.Second, func() { stdin.Close() }).Stop() // ends a child that survives
	must(t, parent.Start())
	out := bufio.NewReader(pipe)
	first, err := out.ReadString('\n')
	must(t, err)
	must(t, parent.Process.Kill())
	rest, err := io.ReadAll(out)
	must(t, err)
	if err := parent.Wait(); err == nil || first != "started\n" || len(rest) > 0 {
		t.Errorf("the parent ended with %v after the output %q, %q", err, first, rest)
	}
}
