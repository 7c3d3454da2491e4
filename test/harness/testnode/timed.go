package testnode

import (
	"os"
	"testing"
	"time"
)

// Timed reports whether the tests run alone as benchmarks (make bench-limits).
func Timed() bool { return os.Getenv("WEIR_TIMED") != "" }

// CheckDuration logs a duration and, in a Timed run, holds it to its promised limit. On a shared machine a duration
// proves nothing, so the caller must also assert the mechanism that makes it short.
func CheckDuration(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	report := t.Logf
	if Timed() && took > limit {
		report = t.Errorf
	}
	report("%s: %v (limit %v)", what, took.Round(time.Millisecond), limit)
}
