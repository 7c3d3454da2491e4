package quorum

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFullDiskStoresChangesButNoIdleRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newDisk(t)
		n := start(t, disk, 1<<30)
		defer n.stop(t)
		n.register(t, 1)
		n.log.KeepReserve(64 << 10)
		disk.SetCapacity(1 << 30)
		free, total, _ := disk.Free("/meta")
		disk.SetCapacity(total - free)
		time.Sleep(2 * time.Second) // synctest's clock
		end := n.log.LogEnd()
		if time.Sleep(5 * time.Second); n.log.LogEnd() != end {
			t.Errorf("%d idle records were written", n.log.LogEnd()-end)
		}
		if _, err := n.Do(t.Context(), registration(2)); err != nil || n.log.HighWatermark() <= end {
			t.Errorf("a registration was not stored: %v", err)
		}
		disk.SetCapacity(1 << 30)
		end = n.log.LogEnd()
		if time.Sleep(3 * time.Second); n.log.LogEnd() == end {
			t.Error("idle records do not resume")
		}
	})
}
