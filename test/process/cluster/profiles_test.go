package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// TestCommandsFindTheirCluster never leaves a command to the local default, where the developer's own node may run.
func TestCommandsFindTheirCluster(t *testing.T) {
	n := testnode.New(t, testnode.Options{})
	n.Start(t)
	dir, nowhere := t.TempDir(), fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t))
	t.Setenv("WEIR_CONFIG_DIR", dir)
	expect := func(line, stdout, stderr string) {
		t.Helper()
		out := testnode.Weir(t, "hello\n", strings.Fields(line)...)
		if out.Code != 0 || !strings.Contains(out.Stdout, stdout) || !strings.Contains(out.Stderr, stderr) || stderr == "" && strings.Contains(out.Stderr, "cluster: ") {
			t.Errorf("weir %s: exit code %d\n%s\n%s", line, out.Code, out.Stdout, out.Stderr)
		}
	}
	expect("profile set here -b "+n.Addr+" schema.registry.url=http://registry.invalid", "Created", "")
	expect("profile set away -b "+nowhere, "Created", "")
	expect("profile use here", n.Addr, "")
	current := "cluster: " + n.Addr + " (current profile here)\n"
	expect("topics --create --topic orders", "Created", current)
	expect("console-producer --topic orders", "", current)
	expect("console-consumer --topic orders --group billing --from-beginning --max-messages 1", "hello", current) // it moves the group's offsets
	for _, group := range []string{"bill$(date)a", "bill$(date)b", "bill\n:1"} {
		testnode.Weir(t, "", "consumer-groups", "--reset-offsets", "--group", group, "--topic", "orders", "--to-earliest", "--execute")
	}
	expect("consumer-groups --list", "bill$(date)a", "")
	expect("reassign-partitions --list", "No partition reassignments", "")
	expect("metadata-quorum describe --status", "LeaderId", "")
	expect("cluster cluster-id", "Cluster ID", "")
	if out := testnode.OwnToolFor(t, testnode.Patience, "", "kafka-topics.sh", "--list"); out.Code != 1 || !strings.Contains(out.Stderr, "must be specified") {
		t.Errorf("kafka-topics.sh used the profile: %+v", out)
	}

	expect("profile use away", nowhere, "")
	file := filepath.Join(dir, "other.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+n.Addr), 0o644); err != nil {
		t.Fatal(err)
	}
	fromFile := "cluster: " + n.Addr + " (from " + file + ")\n"
	expect("rebalance --execute --command-config "+file, "", fromFile)
	for _, command := range []string{"doctor --quick", fmt.Sprint("safe-to-stop ", n.ID)} { // their verdicts do not matter
		if out := testnode.Weir(t, "", append(strings.Fields(command), "--command-config", file)...); !strings.Contains(out.Stderr, fromFile) || out.Stdout == "" {
			t.Errorf("%s: %+v", command, out)
		}
	}
	expect("topics --list --profile here", "orders", "")

	testnode.Until(t, testnode.Patience, "completion", func() error { // it gives up early on a busy machine
		for words, want := range map[string]string{
			"topics --profile here --topic ord":                                            "orders",
			"consumer-groups -b " + strings.Replace(n.Addr, ":", " : ", 1) + " --group bi": "billing",
			"consume --profile here ord":                                                   "orders",
			"group describe --profile here bi":                                             "billing",
			"topics --topic ord":                                                           "",
		} {
			script := fmt.Sprintf(`. <("$0" completion bash); COMP_TYPE=9; COMP_WORDS=("$0" %s); COMP_CWORD=$((${#COMP_WORDS[@]}-1))
				__start_weir 2>/dev/null; echo "${COMPREPLY[@]}"`, words)
			out, err := exec.CommandContext(t.Context(), "bash", "-c", script, testnode.Binary(t)).CombinedOutput()
			if got := strings.TrimSpace(string(out)); err != nil || got != want {
				return fmt.Errorf("%s completes to %q (%v)", words, got, err)
			}
		}
		return nil
	})
}
