package bench

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// Both workloads fail their test, so they run in another process.
func TestMissedPromiseKeepsFiguresAndWrongResultDoesNot(t *testing.T) {
	const variable = "WEIR_BENCH_FAILING"
	if os.Getenv(variable) != "" {
		runFailingWorkloads(t)
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"=1", "WEIR_TIMED=1")
	out, err := cmd.CombinedOutput()
	for text, want := range map[string]bool{
		"missed promise": true, "saved slow": true, "a record is lost": true, "saved wrong": false,
	} {
		if err == nil || strings.Contains(string(out), text) != want {
			t.Fatalf("%q should appear: %v; the run ended with %v:\n%s", text, want, err, out)
		}
	}
}

func runFailingWorkloads(t *testing.T) {
	slow := workload{name: "slow", prepare: func(b *Bench) func() {
		return func() { b.putPauses("pause", []time.Duration{time.Minute}, time.Second) }
	}}
	wrong := workload{name: "wrong", prepare: func(b *Bench) func() {
		return func() { b.Error("a record is lost") }
	}}
	r := runner{options: options{short: true}, save: func(_ *testing.T, res *result) { logf("saved %s", res.Name) }}
	r.runGroup(t, group{workloads: []workload{slow, wrong}}, new([]workload))
}
