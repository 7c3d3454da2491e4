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

// resultFile is bench.json or paired.json in bench/results.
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

// readPublished returns both files of bench/results by name. One is empty if its loads have never run.
func readPublished() (map[string]resultFile, error) {
	files := map[string]resultFile{}
	for _, name := range []string{resultName, pairedName} {
		var f resultFile
		err := testnode.ReadResult(name, &f)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		files[name] = f
	}
	return files, nil
}

// store saves the results and their pages after each workload.
type store struct {
	root   string
	target string // root for a run that is published, otherwise a folder in test/out
	source testnode.Source
	kafka  string // empty if Apache Kafka does not run
	name   string // of the file that this run writes
	files  map[string]resultFile
}

// scope is what a run contributes to one file of results.
type scope struct {
	name     string
	whole    bool // it has all loads of the file
	standard bool
	kafka    bool // Apache Kafka runs
}

func (o options) isStandard() bool {
	return !o.alone && o.baseline == "" && !o.short && o.rounds == 0 && len(o.props) == 0
}

func (o options) groupScope(selected []group) scope {
	sites := slices.ContainsFunc(selected, func(g group) bool { return g.name == siteGroup().name })
	return scope{
		name: resultName, whole: len(o.only) == 0, standard: o.isStandard() && !sites,
		kafka: hasRival(selected, kafkaSide),
	}
}

func (o options) pairedScope(selected []pairedLoad) scope {
	return scope{
		name: pairedName, whole: len(selected) == len(pairedLoads()), standard: o.isStandard() && o.capCores == 0,
		kafka: o.pairedRival() == kafkaSide,
	}
}

// openStore decides whether the run is published. A whole run replaces the published results, and a part adds to them.
func openStore(t testing.TB, run scope) *store {
	t.Helper()
	root, rootErr := testnode.Root()
	machine, machineErr := testnode.ReadMachine()
	files, err := readPublished()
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
	s := &store{root: root, target: root, source: source, name: run.name, files: files}
	if run.kafka {
		s.kafka = clientlib.ReadKafkaRelease(t)
	}
	published, fresh := files[run.name], resultFile{Machine: machine}
	var obstacle string
	switch {
	case !run.standard:
		obstacle = "this is not a standard run"
	case git("status", "--porcelain", "--", "cmd", "internal", "go.mod") != "":
		obstacle = "cmd, internal or go.mod has uncommitted changes"
	case !run.whole && len(published.Results) > 0 && published.Machine != machine:
		obstacle = "its other figures are from another machine"
	case !run.whole:
		fresh.Results = published.Results
	}
	files[run.name] = fresh
	if obstacle != "" {
		// the underscore keeps test/lint from checking its links
		s.target = filepath.Join(root, "test", "out", "_bench")
		logf("the manual stays as it is, because %s; results and pages go to %s", obstacle, s.target)
	}
	return s
}

func (s *store) save(r *result) error {
	r.Source, r.Kafka, r.Date = s.source, s.kafka, time.Now().UTC().Format(time.DateOnly)
	file := s.files[s.name]
	file.Results = file.Results.with(r)
	s.files[s.name] = file
	text, err := json.MarshalIndent(file, "", "  ")
	if err != nil {
		return err
	}
	// The results come first, so that a fault in a page does not lose them.
	path := "bench/results/" + s.name + ".json"
	if err := writeFiles(s.target, map[string]string{path: string(text) + "\n"}); err != nil {
		return err
	}
	pages, err := renderDocs(s.root, s.files[resultName], s.files[pairedName])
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
