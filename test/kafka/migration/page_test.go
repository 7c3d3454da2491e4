package migration

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// patience is the limit for a step that involves several processes.
const patience = 5 * time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// readPage returns a page of the manual.
func readPage(t *testing.T, name string) string {
	root, err := testnode.Root()
	check(t, err)
	page, err := os.ReadFile(filepath.Join(root, "docs", name))
	check(t, err)
	return string(page)
}

// readBlocks returns the shell blocks of a page in docs/operate.
func readBlocks(t *testing.T, name string) (blocks []string) {
	for _, m := range regexp.MustCompile("(?s)( *)```sh(\n.*?)```").FindAllStringSubmatch(readPage(t, "operate/"+name), -1) {
		blocks = append(blocks, strings.ReplaceAll(m[2], "\n"+m[1], "\n"))
	}
	return blocks
}

// runShell runs a script with weir on the path, and returns its output. If it fails, the logs of its nodes are shown too.
func runShell(t *testing.T, script string, env ...string) string {
	t.Helper()
	bin, dir := t.TempDir(), testnode.TempDir(t)
	check(t, os.Symlink(testnode.Binary(t), filepath.Join(bin, "weir")))
	transcript, err := os.Create(filepath.Join(bin, "transcript"))
	check(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	shell.Dir, shell.Stdout, shell.Stderr = dir, transcript, transcript
	shell.Env = append(append(os.Environ(), env...), "PATH="+bin+":"+os.Getenv("PATH"))
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	check(t, shell.Start())
	failure := shell.Wait()
	if failure != nil {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // the nodes that the script did not stop, if any
	}
	check(t, transcript.Close())
	output, err := os.ReadFile(transcript.Name())
	check(t, err)
	if failure != nil {
		logs, err := filepath.Glob(filepath.Join(dir, "node?", "log"))
		check(t, err)
		for _, path := range logs {
			text, err := os.ReadFile(path)
			check(t, err)
			t.Logf("%s:\n%s", path, text[max(0, len(text)-3000):])
		}
		t.Fatalf("%v\n%s", failure, output)
	}
	return string(output)
}

// TestOperationsPage runs the page's commands, with stand-ins for sudo, systemd and the machines.
func TestOperationsPage(t *testing.T) {
	testnode.NeedsInterop(t) // bash, awk and sed
	script, err := os.ReadFile("testdata/routine.sh")
	check(t, err)
	output := runShell(t, string(script), "PAGE="+readPage(t, "operate/routine.md"),
		"BROKER_PORT="+strconv.Itoa(testnode.FreePort(t)), "CONTROLLER_PORT="+strconv.Itoa(testnode.FreePort(t)))
	t.Log(output)
	for _, want := range []string{
		`Topic: __consumer_offsets.*ReplicationFactor: 3`,
		`"partition":"orders-0"[^\]]*\][^}]*node4/data/weir|node4/data/weir[^\]]*"partition":"orders-0"`,
		`(?s)(Added controller 3.*){2}`,
		`(?s)\n100\n.*\n100\n`, // read before and after the procedures
		`billing +orders +\d +[1-9]\d* +[1-9]\d* +0 `,
	} {
		if !regexp.MustCompile(want).MatchString(output) {
			t.Errorf("the output lacks %s", want)
		}
	}
}
