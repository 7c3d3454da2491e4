package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// block finds a tool's run in a scenario file: the tool, its arguments, and what was recorded.
var block = regexp.MustCompile(`(?m)^run\b.*\n(kafka-\S+)(.*)\n(?:.+\n|\n)*?----\n((?:.+\n)*)`)

// TestEveryToolIsCompared counts what scenarios run: every tool of ours at least six times, about a third of all of it with
// something wrong, and not with calls for help.
func TestEveryToolIsCompared(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/tools*/*")
	if err != nil {
		t.Fatal(err)
	}
	runs, help, all, failures := map[string]int{}, map[string]int{}, 0, 0
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range block.FindAllStringSubmatch(string(text), -1) {
			runs[m[1]]++
			all++
			if strings.Contains(m[3], "exit code ") {
				failures++
			}
			if strings.Contains(m[2], " --help") || strings.Contains(m[2], " --version") {
				help[m[1]]++
			}
		}
	}
	dir := testnode.TempDir(t)
	if out := testnode.Weir(t, "", "install-tools", dir); out.Code != 0 {
		t.Fatal(out.Stderr)
	}
	tools, err := filepath.Glob(filepath.Join(dir, "*.sh"))
	if err != nil || len(tools) < 30 {
		t.Fatalf("%d tools, %v", len(tools), err)
	}
	for _, path := range tools {
		name := strings.TrimSuffix(filepath.Base(path), ".sh")
		switch name {
		case "kafka-server-start", "kafka-server-stop", "kafka-jmx", "kafka-storage", "kafka-metadata-shell", "kafka-run-class": // see their own tests
			continue
		case "zookeeper-server-start", "zookeeper-server-stop", "zookeeper-shell", "zkServer", "zkCli", "kafka-preferred-replica-election":
			continue // Apache Kafka 4 has none of them; see test/process/zookeeper
		}
		if runs[name] < 6 || help[name] > 1 {
			t.Errorf("%s is run %d times (6 or more are wanted), %d of them for its help (one at most)", name, runs[name], help[name])
		}
	}
	if all < 250 || failures < 80 {
		t.Errorf("%d runs, %d of them with an error; at least 250 and 80 are wanted", all, failures)
	}
	t.Logf("%d runs of %d tools, %d end with an error", all, len(runs), failures)
}
