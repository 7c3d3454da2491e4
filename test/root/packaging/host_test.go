package packaging

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

// scratch is a tmpfs that ends with the test's mount namespace, along with everything mounted below it.
const scratch = "/run"

func needsSandbox(t *testing.T) {
	t.Helper()
	if os.Getenv("WEIR_PACKAGING") == "" {
		t.Skip("needs root and packaging tools: make test-packaging")
	}
	testnode.NeedsNamespaces(t)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp(scratch, "dir")
	check(t, err)
	check(t, os.Chmod(dir, 0o755))
	return dir
}

func source(t *testing.T, path string) string {
	t.Helper()
	root, err := testnode.Root()
	check(t, err)
	return filepath.Join(root, path)
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	check(t, err)
	return string(data)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	check(t, os.MkdirAll(filepath.Dir(path), 0o755))
	check(t, os.WriteFile(path, []byte(text), 0o644))
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
}

// host is the prefix that runs a command in some environment. The empty one is this machine.
type host []string

var local host

func (h host) command(args ...string) *exec.Cmd {
	all := slices.Concat(h, args)
	cmd := exec.Command(all[0], all[1:]...)
	cmd.Dir = scratch
	return cmd
}

func (h host) try(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := h.command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%q: %w\n%s%s", args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (h host) run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := h.try(args...)
	check(t, err)
	return out
}

func (h host) sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	return h.run(t, append([]string{"sh", "-ec", script, "sh"}, args...)...)
}

func (h host) until(t *testing.T, args ...string) {
	t.Helper()
	testnode.Until(t, 2*testnode.Patience, "a command succeeds", func() error {
		_, err := h.try(args...)
		return err
	})
}

// start runs a server until the test ends, or until stop has ended it with SIGTERM and exit code 0.
func (h host) start(t *testing.T, args ...string) (stop func()) {
	t.Helper()
	stop, _ = h.startLogged(t, args...)
	return stop
}

// startLogged is start, and also returns the path of the server's output.
func (h host) startLogged(t *testing.T, args ...string) (stop func(), logPath string) {
	t.Helper()
	log, err := os.CreateTemp(scratch, "log")
	check(t, err)
	cmd := h.command(args...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	check(t, cmd.Start())
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			check(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
			wantText(t, fmt.Sprint(cmd.Wait()), "killed")
		}
		check(t, log.Close())
		if text := read(t, log.Name()); t.Failed() {
			t.Logf("%q:\n%s", args, text)
		}
	})
	return func() {
		t.Helper()
		check(t, cmd.Process.Signal(syscall.SIGTERM))
		check(t, cmd.Wait())
	}, log.Name()
}

// awaitLog waits until the log matches the pattern, and checks that it matches only once.
func awaitLog(t *testing.T, logPath, pattern string) {
	t.Helper()
	local.until(t, "grep", "-Eq", pattern, logPath)
	if count := local.run(t, "grep", "-Ec", pattern, logPath); count != "1" {
		t.Errorf("%s lines match %s, want one", count, pattern)
	}
}

// produceAndConsume creates the topic "t", and reads a record back through a consumer group.
func (h host) produceAndConsume(t *testing.T, bootstrap string, createFlags ...string) {
	t.Helper()
	h.until(t, append([]string{"weir", "topics", "--bootstrap-server", bootstrap, "--create", "--if-not-exists", "--topic", "t"},
		createFlags...)...)
	h.sh(t, `echo hello | weir console-producer --bootstrap-server "$1" --topic t`, bootstrap)
	h.consume(t, bootstrap)
}

func (h host) consume(t *testing.T, bootstrap string) {
	t.Helper()
	got := h.sh(t, `weir console-consumer --bootstrap-server "$1" --topic t --from-beginning --max-messages 1 --timeout-ms 60000`, bootstrap)
	if got != "hello" {
		t.Fatalf("consumed %q, want hello", got)
	}
}

const testVersion = "0.1.0.20300102030405.g0123abc"

func buildDist(out, umask string) error {
	root, err := testnode.Root()
	if err != nil {
		return err
	}
	_, err = local.try("sh", "-ec", `umask "$1"; go -C "$2/packaging" run . -out "$3" -version "$4" -weir "$WEIR_BIN" "$5"`,
		"sh", umask, root, out, testVersion, "linux/"+runtime.GOARCH)
	return err
}

var buildDistOnce = sync.OnceValue(func() error { return buildDist(scratch+"/dist", "022") })

// artifact returns the one file of `make dist` that matches the pattern.
func artifact(t *testing.T, pattern string) string {
	t.Helper()
	check(t, buildDistOnce())
	paths, err := filepath.Glob(scratch + "/dist/" + pattern)
	if err != nil || len(paths) != 1 {
		t.Fatalf("%s matches %q: %v", pattern, paths, err)
	}
	return paths[0]
}

// mountSystem gives a root directory its /dev/null and /proc.
func mountSystem(t *testing.T, root string) {
	t.Helper()
	local.sh(t, `cd "$1"; mkdir -p dev proc
		mount -t tmpfs tmpfs dev; mknod -m 666 dev/null c 1 3
		mount -t proc proc proc`, root)
}
