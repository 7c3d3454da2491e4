package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weir/test/harness/testnode"
)

// named calls a tool by a link that weir install-tools has made.
func named(t *testing.T, dir, name string, args ...string) (string, int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, name), args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// TestToolNames: scripts that call Apache Kafka's tools by name find ours, a shell completes them, and kafka-server-start and
// kafka-server-stop run and stop a node.
func TestToolNames(t *testing.T) {
	dir := t.TempDir()
	if out := testnode.Weir(t, "", "install-tools", dir); out.Code != 0 || !strings.Contains(out.Stdout, "new links") {
		t.Fatalf("exit code %d\n%s%s", out.Code, out.Stdout, out.Stderr)
	}
	if out, code := named(t, dir, "kafka-topics.sh", "--version"); code != 0 {
		t.Errorf("exit code %d\n%s", code, out)
	}
	script := filepath.Join(dir, "completion.bash")
	if err := os.WriteFile(script, []byte(testnode.Weir(t, "", "completion", "bash").Stdout), 0o644); err != nil {
		t.Fatal(err)
	}
	ask := exec.CommandContext(t.Context(), "bash", "-c", fmt.Sprintf(`. %s; PATH=%s:$PATH; COMP_TYPE=9; COMP_WORDS=(kafka-topics.sh --desc); COMP_CWORD=1
		complete -p kafka-topics.sh; __start_weir 2>/dev/null; echo "${COMPREPLY[@]}"`, script, dir))
	if out, err := ask.CombinedOutput(); err != nil || !strings.HasSuffix(strings.TrimSpace(string(out)), "\n--describe") {
		t.Errorf("%s completed to %s", err, out)
	}

	n := testnode.New(t, testnode.Options{ID: int32(os.Getpid()) + 1_000_000}) // not the id of any other node on this machine
	id := fmt.Sprintf("--node-id=%d", n.ID)
	t.Setenv("LOG_DIR", filepath.Join(dir, "logs"))
	if out, code := named(t, dir, "kafka-server-start.sh", "-daemon", n.Properties(), "--override", "num.partitions=many"); code == 0 {
		t.Errorf("a broken configuration was started: %s", out)
	}
	out, code := named(t, dir, "kafka-server-start.sh", "-daemon", n.Properties())
	pid := regexp.MustCompile(`process (\d+)`).FindStringSubmatch(out)
	if code != 0 || pid == nil {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	process, err := strconv.Atoi(pid[1])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(process, syscall.SIGKILL) }) // it has ended unless the test failed
	says := func(what string) {
		t.Helper()
		testnode.Until(t, testnode.Patience, what, func() error {
			log, err := os.ReadFile(filepath.Join(dir, "logs", "kafkaServer.out"))
			if err == nil && !strings.Contains(string(log), what) {
				err = fmt.Errorf("its log:\n%s", log)
			}
			return err
		})
	}
	says("msg=serving")
	if out, code := named(t, dir, "kafka-server-stop.sh", id); code != 0 {
		t.Errorf("exit code %d\n%s", code, out)
	}
	says("msg=stopped")
}
