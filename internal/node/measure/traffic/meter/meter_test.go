package meter

import (
	"log/slog"
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/measure/traffic"
)

func openMeter() *Meter {
	o := Options{FS: memfs.New(), Dir: "/", Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler)}
	return New(o).Open("shop", "app", "10.0.0.1")
}

func countProduce(m *Meter) {
	m.CountTopic(traffic.Access{Write: true}, traffic.Transfer{Name: "orders", Bytes: 100})
	m.Count(0, traffic.Counts{Requests: 1, BytesIn: 150})
	m.Count(0, traffic.Counts{BytesOut: 50})
}

func TestCountingNeedsNoAllocationAndNoSharedLock(t *testing.T) {
	m := openMeter()
	m.recorder.mu.Lock()
	allocations := testing.AllocsPerRun(99, func() { countProduce(m) })
	m.recorder.mu.Unlock()
	row := m.recorder.Report().Rows[0]
	if allocations != 0 || row.Now.Requests != 100 || row.Now.Written != 10_000 || row.Connections != 1 {
		t.Errorf("%v allocations, row %+v", allocations, row)
	}
	m.Close()
	if row := m.recorder.Report().Rows[0]; row.Now.Requests != 100 || row.Connections != 0 {
		t.Errorf("after the close: %+v", row)
	}
}

func BenchmarkCountProduce(b *testing.B) {
	m := openMeter()
	for b.Loop() {
		countProduce(m)
	}
}
