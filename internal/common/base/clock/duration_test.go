package clock

import (
	"math"
	"testing"
	"time"
)

func TestDurationDoesNotOverflow(t *testing.T) {
	for n, want := range map[int64]time.Duration{-1: -time.Minute, 60: time.Hour, math.MaxInt32: century, math.MinInt64: -century} {
		if got := Duration(n, time.Minute); got != want {
			t.Errorf("%d minutes: got %v, want %v", n, got, want)
		}
	}
}
