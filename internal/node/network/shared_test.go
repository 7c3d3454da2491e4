package network

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

// BenchmarkSharedBudget times what a large request does under the lock of the memory budget.
func BenchmarkSharedBudget(b *testing.B) {
	pool := newMemoryPool(1<<30, clock.System{}, new(Stats))
	b.RunParallel(func(pb *testing.PB) {
		l := &allocation{conn: new(Conn), pool: pool}
		for pb.Next() {
			if err := pool.grow(b.Context(), l, 1<<20); err != nil {
				b.Error(err)
				return
			}
			l.release()
			l.size = 0
		}
	})
}

// BenchmarkSharedCounters times the counters of a Produce that waits for its commit.
func BenchmarkSharedCounters(b *testing.B) {
	s := new(Stats)
	api := s.API(produceKey)
	for b.Loop() {
		s.BytesIn.Add(1)
		api.Requests.Add(1)
		api.InBytes.Add(1)
		api.Local.Observe(time.Microsecond)
		s.Pending.Add(1)
		s.BytesOut.Add(1)
		api.Total.Observe(time.Millisecond)
		s.Pending.Add(-1)
	}
}
