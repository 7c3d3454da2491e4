//go:build mutations

package sim

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// huntSeeds is how many seeds may run before a mutation counts as not found.
const huntSeeds = 2000

var sinceFlag = flag.String("since", "", "plant only the bugs of files that have changed since this commit")

var verdict = regexp.MustCompile(`(?m)seed (\d+) \([^)]*\): (at .*)$`)

// TestMutations plants each bug and runs seeds until it is found. -run TestMutations/NAME selects bugs.
func TestMutations(t *testing.T) {
	list := mutations(t)
	if *sinceFlag != "" {
		list = selectChanged(t, list, *sinceFlag)
	}
	for _, m := range list {
		t.Run(m.name, m.hunt)
	}
}

// selectChanged returns the mutations that edit a file which differs from a commit's.
func selectChanged(t *testing.T, all []mutation, commit string) (selected []mutation) {
	diff := exec.CommandContext(t.Context(), "git", "-C", root, "diff", "--name-only", commit, "--")
	diff.Stderr = t.Output()
	out, err := diff.Output()
	if err != nil {
		t.Fatalf("%s: %v", diff, err)
	}
	changed := strings.Split(string(out), "\n")
	for _, m := range all {
		if slices.ContainsFunc(m.edits, func(e edit) bool { return slices.Contains(changed, e.file) }) {
			selected = append(selected, m)
		}
	}
	t.Logf("%d of %d bugs are in files that have changed since %s", len(selected), len(all), commit)
	return selected
}

// hunt builds the simulation with the bug and runs seeds until one fails.
func (m mutation) hunt(t *testing.T) {
	dir, replace := t.TempDir(), map[string]string{}
	for path, text := range m.plant(t) {
		replace[path] = filepath.Join(dir, strconv.Itoa(len(replace))+".go")
		if err := os.WriteFile(replace[path], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	bin, pkg := filepath.Join(dir, "sim.test"), "."
	if m.inJournal {
		pkg = "../../internal/node/storage/dirs"
	}
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-w",
		"-overlay", filepath.Join(dir, "overlay.json"), "-o", bin, pkg)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // the release check leaves it little processor time
	defer cancel()
	out, err := m.prepareSearch(ctx, t, bin).CombinedOutput()
	var exit *exec.ExitError
	switch found := verdict.FindSubmatch(out); {
	case err == nil:
		t.Errorf("not found within %d seeds: %s", huntSeeds, m.why)
	case ctx.Err() != nil || !errors.As(err, &exit):
		t.Errorf("%v\n%s", err, out)
	case found != nil:
		t.Logf("found by seed %s: %.200s", found[1], found[2])
	default:
		t.Errorf("failed, but not by a seed's check: %.2000s", out)
	}
}

// prepareSearch returns the command that runs seeds until one fails.
func (m mutation) prepareSearch(ctx context.Context, t *testing.T, bin string) *exec.Cmd {
	if m.inJournal {
		cmd := exec.CommandContext(ctx, bin, "-test.run", "^TestJournalSimulation$", "-test.failfast")
		cmd.Env = append(os.Environ(), "WEIR_SEEDS="+strconv.Itoa(huntSeeds))
		return cmd
	}
	return exec.CommandContext(ctx, bin, "-test.run", "^TestSeeds$", "-stop", "-from", strconv.Itoa(m.firstSeed()),
		"-seeds", strconv.Itoa(m.rangeLength(t, huntSeeds)), "-only", m.only)
}
