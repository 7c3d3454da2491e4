package observe

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metrics"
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

func TestMeasureLag(t *testing.T) {
	const unknown = metrics.Unknown
	for _, c := range []struct {
		name            string
		ends, logEnds   []int64 // by partition
		perSecond, want int64
	}{
		{name: "caught up", ends: []int64{100, 0}, logEnds: []int64{100, 0}},
		{name: "heavy load", ends: []int64{9e6}, logEnds: []int64{8e6}, perSecond: 2e6},
		{name: "behind", ends: []int64{1000, 500}, logEnds: []int64{0, 0}, perSecond: 100, want: 1300},
		{name: "a silent leader", ends: []int64{unknown, 5}, logEnds: []int64{0, 5}, want: unknown},
		{name: "an offline replica", ends: []int64{5}, logEnds: []int64{unknown}, want: unknown},
		{name: "behind, and a silent leader", ends: []int64{unknown, 5}, logEnds: []int64{0, 1}, want: 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, ends := time.Now(), endOffsets{}
			for i, end := range c.ends {
				ends[image.PartitionID{Partition: int32(i)}] = end
			}
			readLogEnd := func(id image.PartitionID) int64 {
				return c.logEnds[id.Partition] + c.perSecond*time.Since(began).Milliseconds()/1000
			}
			if got := measureLag(clock.System{}, ends, readLogEnd); got != c.want {
				t.Errorf("%s: the lag is %d, want %d", c.name, got, c.want)
			}
		})
	}
}
