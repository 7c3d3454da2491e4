package group

import (
	"fmt"
	"runtime"
	"testing"
)

// The limits on groups rely on the estimates of size.go, which depend on the containers that the state uses.
func TestEstimatesCoverTheHeap(t *testing.T) {
	readHeap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, c := range []struct{ groups, partitions int }{{1000, 1}, {20, 1000}} {
		s := newSim()
		s.topic("wide", c.partitions)
		for i := range c.groups {
			s.beat(args{T: t, kv: map[string]string{"group": fmt.Sprint("g", i), "topics": "wide"}}, fmt.Sprint("m", i))
		}
		before := readHeap()
		state := replay(s.log)
		used := readHeap() - before
		if estimate := s.core.Bytes(state); used > estimate || used < estimate/2 {
			t.Errorf("%+v: the state takes %d bytes, and is estimated at %d", c, used, estimate)
		}
		runtime.KeepAlive(s)
	}
}
