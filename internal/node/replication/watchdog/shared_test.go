package watchdog

import "testing"

// BenchmarkSharedDiskActivity times the counters of a log directory for one write.
func BenchmarkSharedDiskActivity(b *testing.B) {
	a := new(activity)
	for b.Loop() {
		if err := a.track(func() error { return nil }); err != nil {
			b.Fatal(err)
		}
		a.written.Add(1)
	}
}
