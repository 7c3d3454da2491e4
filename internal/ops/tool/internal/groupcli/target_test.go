package groupcli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

func TestTime(t *testing.T) {
	want := time.Date(2026, 1, 31, 12, 0, 0, 500e6, time.UTC)
	for _, text := range []string{"2026-01-31T12:00:00.500", "2026-01-31T12:00:00.500Z", "2026-01-31T14:00:00.500+02:00", "2026-01-31T14:00:00.500+0200", "2026-01-31T14:00:00.500+02"} {
		if got, err := Time(text); err != nil || !got.Equal(want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"2026-01-31", "2026-01-31Tnoon", "2026-02-31T12:00:00.000"} {
		if got, err := Time(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

// A broken line makes the whole file an error: nothing is moved by half a file.
func TestReadPlan(t *testing.T) {
	read := func(text string, groups ...string) (group.Plan, error) {
		file := filepath.Join(t.TempDir(), "offsets.csv")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return ReadPlan(&cli.Env{Stderr: io.Discard}, file, groups)
	}
	plan, err := read("t,0,5\nt,1,7\n", "g")
	if err != nil || plan["g"][client.Partition{Topic: "t", Partition: 1}] != 7 || len(plan["g"]) != 2 {
		t.Errorf("three columns: %v, %v", plan, err)
	}
	plan, err = read("g,t,0,5\nh,t,0,6\nother,t,0,7\n", "g", "h")
	if err != nil || plan["h"][client.Partition{Topic: "t", Partition: 0}] != 6 || len(plan) != 2 {
		t.Errorf("four columns: %v, %v", plan, err)
	}
	for text, want := range map[string]string{
		"t,0,5\nt,zero,5\n": "line 2: \"zero\" is no partition", "t,0\n": "line 1: it is to be", "t,0,x\n": "\"x\" is no offset", "t,-1,5\n": "is no partition",
	} {
		if plan, err := read(text, "g"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v", text, plan, err)
		}
	}
}
