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
		what = "missed promise: " + t.Name() + ": " + what // test/long/run lists these
	}
	report("%s: %v (limit %v)", what, took.Round(time.Millisecond), limit)
}
