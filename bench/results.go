package bench

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

const resultName = "bench"

// resultFile is bench/results/bench.json.
type resultFile struct {
	Machine testnode.Machine `json:"machine"`
	Figures struct {
		Workloads []*result `json:"workloads"`
	} `json:"figures"`
}

func (f resultFile) find(name string) *result {
	if i := slices.IndexFunc(f.Figures.Workloads, func(r *result) bool { return r.Name == name }); i >= 0 {
		return f.Figures.Workloads[i]
	}
	return nil
}

// version identifies the code that is measured.
type version struct {
	commit  string
	product string
	kafka   string // empty if Apache Kafka does not run
}

// uncommitted is the product of a tree with changes to the product code.
const uncommitted = "uncommitted"

func readVersion(root string) (version, error) {
	var errs []error
	git := func(args ...string) string {
		out, err := exec.Command("git", append([]string{"-C", root}, args...)...).Output()
		if err != nil {
			errs = append(errs, fmt.Errorf("git %s: %w", args[0], err))
		}
		return strings.TrimSpace(string(out))
	}
	v := version{
		commit:  git("rev-parse", "--short=12", "HEAD"),
		product: productHash(git("ls-tree", "-r", "HEAD", "--", "cmd", "internal", "go.mod")),
	}
	if git("status", "--porcelain", "--", "cmd", "internal", "go.mod") != "" {
		v.product = uncommitted
	}
	return v, errors.Join(errs...)
}

// readKafkaRelease asks the jars, because the environment can select any release or another runner.
func readKafkaRelease(t testing.TB) string {
	t.Helper()
	out := testnode.Tool(t, "", "kafka-topics", "--version")
	release := regexp.MustCompile(`(?m)^\d+\.\d+\.\d+\S*`).FindString(out.Stdout)
	if release == "" {
		t.Fatalf("kafka-topics --version names no release:\n%s%s", out.Stdout, out.Stderr)
	}
	return release
}

// productHash hashes the output of git ls-tree without the tests, so that a commit of tests or docs keeps results valid.
func productHash(tree string) string {
	lines := slices.DeleteFunc(strings.Split(tree, "\n"), func(line string) bool {
		return strings.HasSuffix(line, "_test.go") || strings.Contains(line, "/testdata/")
	})
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return fmt.Sprintf("%x", sum[:6])
}

// store saves the results after each workload: always in test/out, and for a standard run also in bench/results and the page.
type store struct {
	root    string
	version version
	started time.Time
	publish bool
	all     []*result // includes the published results that this run adds to
}

// openStore decides whether the run is published. replace lets a part of the benchmark discard the published results.
func openStore(t testing.TB, o options, replace bool) *store {
	t.Helper()
	root, err := testnode.Root()
	if err != nil {
		t.Fatal(err)
	}
	s := &store{root: root, started: time.Now()}
	if s.version, err = readVersion(root); err != nil {
		t.Fatal(err)
	}
	if slices.Contains(o.sides, kafkaSide) {
		s.version.kafka = readKafkaRelease(t)
	}
	if !slices.Equal(o.sides, []side{weirSide, kafkaSide}) || o.quick || o.short || o.rounds > 0 || len(o.props) > 0 {
		return s
	}
	if replace || len(o.only) == 0 {
		if s.version.product == uncommitted {
			t.Fatal("this run replaces docs/reference/performance.md, so cmd, internal and go.mod must be committed first")
		}
		s.publish = true
		return s
	}
	var published resultFile
	if err := testnode.ReadResult(resultName, &published); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	if old := published.Figures.Workloads; len(old) > 0 && old[0].Product == s.version.product && old[0].Kafka == s.version.kafka {
		s.publish, s.all = true, old
	} else {
		logf("docs/reference/performance.md shows another version of Weir or Apache Kafka and stays as it is; the results go to test/out/%s.json", resultName)
	}
	return s
}

func (s *store) save(t testing.TB, r *result) {
	t.Helper()
	r.Commit, r.Product, r.Date = s.version.commit, s.version.product, time.Now().UTC().Format(time.DateOnly)
	r.Kafka = s.version.kafka
	s.all = mergeResult(s.all, r)
	testnode.WriteResult(t, resultName, time.Since(s.started), map[string]any{"workloads": s.all})
	if !s.publish {
		return
	}
	if err := s.publishSaved(); err != nil {
		t.Fatal(err)
	}
}

// mergeResult replaces the result of r's workload and keeps the others.
func mergeResult(all []*result, r *result) []*result {
	return append(slices.DeleteFunc(all, func(old *result) bool { return old.Name == r.Name }), r)
}

// publishSaved copies the results from test/out to bench/results, and generates the page from them.
func (s *store) publishSaved() error {
	text, err := os.ReadFile(filepath.Join(s.root, "test", "out", resultName+".json"))
	if err != nil {
		return err
	}
	var f resultFile
	if err := json.Unmarshal(text, &f); err != nil {
		return err
	}
	if err := writeDocs(s.root, f); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(s.root, "bench", "results", resultName+".json"), text, 0o644)
}

func writeDocs(root string, f resultFile) error {
	files, err := renderDocs(f)
	if err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(root, name), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
