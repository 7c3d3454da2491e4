package suites

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// folder is where the scripts are. They are optional, but a wrong path is a failure.
func folder(t *testing.T) string {
	t.Helper()
	testnode.NeedsInterop(t)
	dir := os.Getenv("WEIR_SUITES")
	if dir == "" {
		t.Skip("third-party suites are optional: make test-suites WEIR_SUITES=FOLDER")
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "lib.sh")); err != nil {
		t.Fatal("WEIR_SUITES is not the folder of the suites: ", err)
	}
	return dir
}

// reference is the suite's own list.
func reference(t *testing.T, suite string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(folder(t), suite+".pass"))
	if err != nil {
		t.Fatal(err)
	}
	return readList(string(text))
}

// suiteTime ends a script that hangs. The scripts have limits of their own, of about eight minutes a suite.
const suiteTime = 20 * time.Minute

// runScript runs a suite of the folder dir to its end and returns what it said of each test. Every process that it
// started is gone then. The result is written as suites-LABEL.
func runScript(t *testing.T, dir, suite, label string, env ...string) map[string]outcome {
	t.Helper()
	logs := cmp.Or(os.Getenv("WEIR_SUITES_LOGS"), filepath.Join("..", "..", "out", "suites"))
	if err := os.RemoveAll(filepath.Join(logs, label, suite)); err != nil { // an earlier run's results must not count
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(logs, label), 0o755); err != nil {
		t.Fatal(err)
	}
	logs, err := filepath.Abs(filepath.Join(logs, label))
	if err != nil {
		t.Fatal(err)
	}
	mark, tmp := "WEIR_SUITE_RUN="+t.TempDir(), t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), suiteTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(dir, suite+".sh"))
	cmd.Env = append(os.Environ(), append(env, "KEEP_LOG="+logs, "TMPDIR="+tmp, mark)...)
	cmd.WaitDelay = 10 * time.Second
	start := time.Now()
	defer sweep(t, mark)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		t.Errorf("%s did not end within %s: %v", suite, suiteTime, err)
	} // its exit code only says whether all of its own list has passed
	text, err := os.ReadFile(filepath.Join(logs, suite, "results"))
	if err != nil || len(text) == 0 {
		t.Fatalf("%s has no results: %v\n%s", suite, err, out)
	}
	results := parseResults(string(text))
	// A Go binary that is ended by its time limit has the test that passed just
	// before counted as failed: test2json tells of one when the next line comes.
	log, err := os.ReadFile(filepath.Join(logs, suite, "log"))
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(results, parseVerbose(string(log)))
	figures := map[string]any{"kept": suite + ".pass", "on_apache_kafka": len(reference(t, suite))}
	for _, how := range []outcome{passed, failed, skipped} {
		figures[strings.ToLower(string(how))] = count(results, how)
	}
	testnode.WriteResult(t, "suites-"+label, time.Since(start), figures)
	return results
}

func count(results map[string]outcome, how outcome) (n int) {
	for _, h := range results {
		if h == how {
			n++
		}
	}
	return n
}

// sweep kills what a script has left: the processes whose environment has the run's mark.
func sweep(t *testing.T, mark string) {
	t.Helper()
	found, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range found {
		env, err := os.ReadFile(path)
		if err != nil { // gone, or not ours to read
			continue
		}
		if !bytes.Contains(append([]byte{0}, env...), []byte("\x00"+mark+"\x00")) {
			continue
		}
		kill(t, filepath.Base(filepath.Dir(path)))
	}
}

func kill(t *testing.T, pid string) {
	t.Helper()
	n, err := strconv.Atoi(pid)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(n, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		t.Error("cannot stop a process that the suite has left: ", err)
	}
}

// TestFranzGo runs franz-go's own tests against one node and against three, twice in a row on each cluster.
func TestFranzGo(t *testing.T) {
	const suite = "franz-go"
	ref := reference(t, suite)
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprintf("nodes=%d", n), func(t *testing.T) {
			seeds := nodes(t, n)
			for range 2 {
				judge(t, suite, ref, runScript(t, folder(t), suite, fmt.Sprintf("%s-%d", suite, n), "BOOTSTRAP="+seeds))
			}
		})
	}
}

// nodes starts a cluster of n and returns its addresses. Internal topics have as many replicas as there are nodes.
func nodes(t *testing.T, n int) string {
	t.Helper()
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(n, testnode.Member{}),
		Props: map[string]string{
			"offsets.topic.replication.factor":         strconv.Itoa(n),
			"transaction.state.log.replication.factor": strconv.Itoa(n),
		},
	})
	c.Start(t)
	var seeds []string
	for _, node := range c.Nodes {
		seeds = append(seeds, node.Addr)
	}
	return strings.Join(seeds, ",")
}

// TestKafka runs Apache Kafka's own integration tests. They start their nodes themselves, in directories that the real
// formatter has made.
func TestKafka(t *testing.T) {
	folder(t)
	testnode.Oracle(t) // the formatter and the jars
	binary := testnode.Binary(t)
	for _, name := range []string{"requests", "clients", "reassign", "tools", "quorum", "share", "streams"} {
		suite := "kafka-it-" + name
		t.Run(suite, func(t *testing.T) {
			ref, results := reference(t, suite), map[string]outcome{}
			for i, names := range slices.Collect(slices.Chunk(ref, testsPerRun)) {
				label := fmt.Sprintf("%s-%d", suite, i+1)
				for name, how := range runScript(t, selectTests(t, suite, names), suite, label, "KAFKA_SERVER_START="+binary+" server") {
					if results[name] != failed { // the cases of one method can be in two runs
						results[name] = how
					}
				}
			}
			judge(t, suite, ref, results)
		})
	}
}

// testsPerRun keeps a run within its script's total time limit on a slow machine. Each test still has its own limit.
const testsPerRun = 20

// selectTests returns a folder of links to the suites, in which the list of one suite has only the given names.
func selectTests(t *testing.T, suite string, names []string) string {
	t.Helper()
	from, dir, list := folder(t), t.TempDir(), suite+".pass"
	entries, err := os.ReadDir(from)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if entry.Name() == list {
			continue
		}
		if err := os.Symlink(filepath.Join(from, entry.Name()), filepath.Join(dir, entry.Name())); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, list), []byte(strings.Join(names, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}
