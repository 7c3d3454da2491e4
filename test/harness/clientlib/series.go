package clientlib

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"weir/test/harness/testnode"
)

// SeriesResult names a file of results that holds a list of Series.
type SeriesResult string

const (
	FaultResult        SeriesResult = "fault-pauses"
	SlowDiskResult     SeriesResult = "slow-disk-pauses"
	SiteResult         SeriesResult = "site-pauses"
	KillResult         SeriesResult = "kill-pauses"
	ShortTimeoutResult SeriesResult = "short-timeout-pauses"
)

// Series has the pauses behind one cell of a table in docs/reference/pauses.md.
type Series struct {
	Name    string          `json:"name"`
	System  testnode.System `json:"system"`
	Seconds []float64       `json:"seconds"`
	// CutoffSeconds, if set, is when the fault was ended. A longer pause is only a lower bound.
	CutoffSeconds float64 `json:"cutoff_seconds,omitempty"`
}

// NewSeries rounds the pauses to milliseconds.
func NewSeries(name string, system testnode.System, pauses []time.Duration) Series {
	s := Series{Name: name, System: system}
	for _, pause := range pauses {
		s.Seconds = append(s.Seconds, float64(pause.Milliseconds())/1000)
	}
	return s
}

// Write saves the results of a test that began at start, for bench/targets.mk to publish.
func (r SeriesResult) Write(t testing.TB, start time.Time, all []Series) {
	t.Helper()
	if len(all) == 0 {
		t.Fatal("nothing was measured")
	}
	figures := map[string]any{"series": all}
	if slices.ContainsFunc(all, func(s Series) bool { return s.System == testnode.Apache }) {
		figures["kafka"] = ReadKafkaRelease(t)
	}
	testnode.WriteResult(t, string(r), time.Since(start), figures)
}

// ReadKafkaRelease asks the jars, because the environment can select any release or another runner.
func ReadKafkaRelease(t testing.TB) string {
	t.Helper()
	out := testnode.Tool(t, "", "kafka-topics", "--version")
	release := regexp.MustCompile(`(?m)^\d+\.\d+\.\d+\S*`).FindString(out.Stdout)
	if release == "" {
		t.Fatalf("kafka-topics --version names no release:\n%s%s", out.Stdout, out.Stderr)
	}
	return release
}
