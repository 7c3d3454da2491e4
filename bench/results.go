package bench

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/test/harness/clientlib"
	"weir/test/harness/testnode"
)

const resultName = "bench"

// resultFile is bench/results/bench.json.
type resultFile struct {
	Machine testnode.Machine `json:"machine"`
	Results results          `json:"workloads"`
}

type results []*result

func (all results) find(name string) *result {
	if i := slices.IndexFunc(all, func(r *result) bool { return r.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// with replaces the result of r's workload and keeps the others.
func (all results) with(r *result) results {
	return append(slices.DeleteFunc(all, func(old *result) bool { return old.Name == r.Name }), r)
}

// readPublished returns no results if there has been no run.
func readPublished() (f resultFile, err error) {
	if err = testnode.ReadResult(resultName, &f); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return f, err
}

// store saves the results and their pages after each workload.
type store struct {
	root   string
	target string // root for a run that is published, otherwise a folder in test/out
	source testnode.Source
	kafka  string // empty if Apache Kafka does not run
	file   resultFile
}

// openStore decides whether the run is published. A whole run replaces the published results, and a part adds to them.
func openStore(t testing.TB, o options, selected []group) *store {
	t.Helper()
	root, rootErr := testnode.Root()
	machine, machineErr := testnode.ReadMachine()
	published, err := readPublished()
	source, sourceErr := testnode.ReadSource(root)
	if err := errors.Join(rootErr, machineErr, sourceErr, err); err != nil {
		t.Fatal(err)
	}
	git := func(args ...string) string {
		out, err := exec.Command("git", append([]string{"-C", root}, args...)...).Output()
		if err != nil {
			t.Fatalf("git %s: %v", args[0], err)
		}
		return strings.TrimSpace(string(out))
	}
	s := &store{root: root, target: root, source: source, file: resultFile{Machine: machine}}
	if hasRival(selected, kafkaSide) {
		s.kafka = clientlib.ReadKafkaRelease(t)
	}
	sites := slices.ContainsFunc(selected, func(g group) bool { return g.name == siteGroup().name })
	var obstacle string
	switch {
	case o.alone || o.baseline != "" || o.short || o.rounds > 0 || len(o.props) > 0 || sites:
		obstacle = "this is not a standard run"
	case git("status", "--porcelain", "--", "cmd", "internal", "go.mod") != "":
		obstacle = "cmd, internal or go.mod has uncommitted changes"
	case len(o.only) > 0 && len(published.Results) > 0 && published.Machine != machine:
		obstacle = "its other figures are from another machine"
	case len(o.only) > 0:
		s.file.Results = published.Results
	}
	if obstacle != "" {
		// the underscore keeps test/lint from checking its links
		s.target = filepath.Join(root, "test", "out", "_bench")
		logf("the manual stays as it is, because %s; results and pages go to %s", obstacle, s.target)
	}
	return s
}

func (s *store) save(r *result) error {
	r.Source, r.Kafka, r.Date = s.source, s.kafka, time.Now().UTC().Format(time.DateOnly)
	s.file.Results = s.file.Results.with(r)
	text, err := json.MarshalIndent(s.file, "", "  ")
	if err != nil {
		return err
	}
	// The results come first, so that a fault in a page does not lose them.
	if err := writeFiles(s.target, map[string]string{"bench/results/" + resultName + ".json": string(text) + "\n"}); err != nil {
		return err
	}
	pages, err := renderDocs(s.root, s.file)
	if err != nil {
		return err
	}
	return writeFiles(s.target, pages)
}

func writeFiles(dir string, files map[string]string) error {
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
