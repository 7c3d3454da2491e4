package testnode

import (
	"os"
	"testing"
	"time"
)

// Timed reports whether the tests run alone as benchmarks (the timed parts of make test-long).
func Timed() bool { return os.Getenv("WEIR_TIMED") != "" }

// NeedsIdleMachine skips a test outside a Timed run. why says what can happen under load.
func NeedsIdleMachine(t testing.TB, why string) {
	t.Helper()
	if !Timed() {
		t.Skip("needs make bench-limits: on an overloaded machine " + why)
	}
}

// CheckDuration logs a duration and, in a Timed run, holds it to its promised limit. On a shared machine a duration
// proves nothing, so the caller must also assert the mechanism that makes it short.
func CheckDuration(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	report := t.Logf
	if Timed() && took > limit {
		report = t.Errorf
		what = markMissed(t, what)
	}
	report("%s: %v (limit %v)", what, took.Round(time.Millisecond), limit)
}

// maxRatio leaves room for the noise between two measurements on an idle machine.
const maxRatio = 1.2

// CheckRatio is CheckDuration for a cost that depends on the machine, such as CPU time or memory. Its limit is relative
// to the last release's cost, which the caller has measured in the same run.
func CheckRatio(t testing.TB, what string, cost, releasedCost float64) {
	t.Helper()
	if cost <= 0 || releasedCost <= 0 {
		t.Fatalf("%s was not measured: got %v, and %v for the last release", what, cost, releasedCost)
	}
	ratio := cost / releasedCost
	report := t.Logf
	if Timed() && ratio > maxRatio {
		report = t.Errorf
		what = markMissed(t, what)
	}
	report("%s: %.2f, or %.2f times the last release's %.2f (limit %v)", what, cost, ratio, releasedCost, maxRatio)
}

// markMissed returns a message that test/long/run lists below its table.
func markMissed(t testing.TB, what string) string { return "missed promise: " + t.Name() + ": " + what }
