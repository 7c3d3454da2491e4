package limit

import (
	"log/slog"
	"testing"
	"time"
)

// BenchmarkSharedLimit times what a compressed batch does under the lock of the budget for decompression.
func BenchmarkSharedLimit(b *testing.B) {
	l := NewSet(time.Now, slog.New(slog.DiscardHandler)).Register(Spec{Name: "bytes", Max: 1 << 30})
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if err := l.Acquire(b.Context(), "10.0.0.7", 1<<20); err != nil {
				b.Error(err)
				return
			}
			l.Release("10.0.0.7", 1<<20)
		}
	})
}
