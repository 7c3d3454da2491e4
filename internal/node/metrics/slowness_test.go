package metrics

import (
	"strings"
	"testing"

	"weir/internal/node/metadata/slowness"
)

func TestSlowness(t *testing.T) {
	report := slowness.Report{
		Peers: []slowness.Peer{
			{Broker: 2, Opinion: slowness.Slow, WaitMs: 62.5},
			{Broker: 3, Opinion: slowness.Unknown},
		},
		LocalStats: slowness.LocalStats{BytesPerSecond: 5000},
	}
	r := New()
	r.RegisterSlowness(1, func() slowness.Report { return report }, func() bool { return true })
	_, text := get(t, serve(t, r, func() error { return nil }), "/metrics")
	for part, want := range map[string]int{
		`weir_follower_wait_seconds{follower="2"} 0.0625`:         1,
		`weir_follower_wait_seconds{follower="3"} 0` + "\n":       1,
		`weir_follower_opinion{follower="2",opinion="slow"} 1`:    1,
		`weir_follower_opinion{follower="3",opinion="unknown"} 1`: 1,
		`weir_follower_opinion{`:                                  2,
		`weir_broker_peak_bytes_per_second{id="1"} 5000`:          1,
		`weir_broker_drained{id="1"} 1`:                           1,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q occurs %d times, want %d", part, got, want)
		}
	}
}
