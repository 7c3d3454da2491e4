package perf

import (
	"math"
	"testing"
	"time"
)

func TestLatencies(t *testing.T) {
	var l Latencies
	if !math.IsNaN(l.Mean()) || l.At(0.99) != 0 {
		t.Errorf("of none: %f, %d", l.Mean(), l.At(0.99))
	}
	for ms := range int64(10) {
		l.Add(ms * 1000)
	}
	l.Add(-1)
	for _, c := range []struct {
		part float64
		want int64
	}{{0, 0}, {0.5, 4000}, {0.8, 7000}, {0.95, 9000}, {1, 9000}} {
		if got := l.At(c.part); got != c.want {
			t.Errorf("%g: %d, not %d", c.part, got, c.want)
		}
	}
	if l.Max != 9000 || l.Count != 11 || l.Sum != 45000 {
		t.Errorf("%+v", l)
	}
}

func TestDate(t *testing.T) {
	at := time.Date(2026, 3, 4, 15, 6, 7, 89e6, time.UTC)
	for pattern, want := range map[string]string{
		DateFormat:                   "2026-03-04 15:06:07:089",
		"yy/M/d h:mm a":              "26/3/4 3:06 PM",
		"EEE, MMM d 'at' HH.mm":      "Wed, Mar 4 at 15.06",
		"EEEE MMMM":                  "Wednesday March",
		"yyyy-MM-dd'T'HH:mm:ss.SXXX": "2026-03-04T15:06:07.89Z",
	} {
		d, err := NewDate(pattern)
		if err != nil || d.Of(at) != want {
			t.Errorf("%s: %s, %v, not %s", pattern, d.Of(at), err, want)
		}
	}
	for _, bad := range []string{"foo", "'", "J"} {
		if _, err := NewDate(bad); err == nil {
			t.Errorf("%s was taken", bad)
		}
	}
}
