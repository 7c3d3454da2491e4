package observe

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/metrics"
)

func TestAwaitEnds(t *testing.T) {
	for _, c := range []struct {
		name      string
		end       int64
		logEnd    int64
		perSecond int64
		want      int
	}{
		{name: "caught up", end: 100, logEnd: 100},
		{name: "briefly behind", end: 100, logEnd: 90, perSecond: 100},
		{name: "far behind", end: 1000, logEnd: 90, perSecond: 100, want: 1},
		{name: "silent leader", end: metrics.Unknown, logEnd: 100, want: 1},
		{name: "offline replica", end: 0, logEnd: metrics.Unknown, want: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			readLogEnd := func(image.PartitionID) int64 {
				return c.logEnd + c.perSecond*time.Since(began).Milliseconds()/1000
			}
			if got := awaitEnds(clock.System{}, endOffsets{{}: c.end}, readLogEnd); got != c.want {
				t.Errorf("%s: %d replicas lag, want %d", c.name, got, c.want)
			}
		})
	}
}
