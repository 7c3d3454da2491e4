//go:build mutations

package sim

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"
)

// huntSeeds is how many seeds may run before a mutation counts as not found.
const huntSeeds = 2000

var verdict = regexp.MustCompile(`(?m)seed (\d+) \([^)]*\): (at .*)$`)

// TestMutations plants each bug and runs seeds until it is found. -run TestMutations/NAME selects bugs.
func TestMutations(t *testing.T) {
	for _, m := range mutations(t) {
		t.Run(m.name, m.hunt)
	}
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
	bin := filepath.Join(dir, "sim.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-w",
		"-overlay", filepath.Join(dir, "overlay.json"), "-o", bin, ".")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, bin, "-test.run", "^TestSeeds$", "-stop", "-from", strconv.Itoa(m.firstSeed()),
		"-seeds", strconv.Itoa(m.rangeLength(t, huntSeeds)), "-only", m.only).CombinedOutput()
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
