package replication

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// BenchmarkSharedReplication times the locks of a node that fetches of followers take.
func BenchmarkSharedReplication(b *testing.B) {
	m := &Manager{o: Options{Clock: clock.System{}}, replicas: map[image.PartitionID]*entry{}}
	m.image.Store(image.New())
	for p := range int32(1000) {
		m.replicas[image.PartitionID{Topic: t1, Partition: p}] = &entry{}
	}
	m.starts.setLocked(2, begin{at: time.Now(), next: make(chan struct{})})
	throttle := newThrottle(clock.System{}, 11, 1000)
	throttle.limit.Store(1 << 20)
	for _, c := range []struct {
		name string
		run  func()
	}{
		{"lookup", func() { m.Replica(t1, 7) }},
		{"leader", func() { m.Starts(2) }},
		{"throttle", func() { throttle.Exceeded(); throttle.Record(1) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				c.run()
			}
		})
	}
}
