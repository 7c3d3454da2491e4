package broker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
)

func TestClusterStopNeedsALostQuorumAndNoProgress(t *testing.T) {
	const forever = time.Hour
	for name, c := range map[string]struct {
		outage, writes time.Duration
		want           bool
	}{
		"rolling restart":            {0, 0, false},
		"short outage":               {time.Second, 0, false},
		"quorum returns amid writes": {4 * time.Second, 5 * time.Second, false},
		"writes go on":               {forever, forever, false},
		"writes end":                 {forever, 2 * time.Second, true},
		"idle":                       {forever, 0, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			probe := func(ctx context.Context) bool {
				return clock.WaitAtMost(ctx, clock.System{}, nil, time.Second) && time.Since(began) < c.outage
			}
			progress := func() int64 { return min(time.Since(began), c.writes).Milliseconds() }
			if got := awaitClusterStop(ctx, clock.System{}, probe, progress); got != c.want {
				t.Errorf("%s: got %t", name, got)
			}
		})
	}
}
