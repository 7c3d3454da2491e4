package metalog

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
)

const (
	testReserve  = 32 << 10
	reserveBlock = 4 << 10
)

// fill takes all free space, as producers would.
func fill(t *testing.T, disk *memfs.FS) {
	t.Helper()
	disk.SetCapacity(1 << 30)
	free, total, err := disk.Free("meta")
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(total - free)
}

func reserved(t *testing.T, disk *memfs.FS) int64 {
	t.Helper()
	info, err := disk.Stat("meta/" + ReserveName)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

func TestReserveServesTheLogEachTimeTheDiskFills(t *testing.T) {
	disk := newDisk(t)
	n := open(t, disk, nil)
	n.poll()
	n.KeepReserve(testReserve)
	for round := range 3 {
		fill(t, disk)
		n.append(1, fmt.Sprint("delete", round))
		if n.poll(); len(n.names) != round+1 || !n.DiskFull() {
			t.Fatalf("round %d: committed %v, full: %t", round, n.names, n.DiskFull())
		}
		if free, _, _ := disk.Free("meta"); free >= reserveBlock || reserved(t, disk) < testReserve-reserveBlock {
			t.Errorf("round %d: %d bytes are free for producers, %d reserved", round, free, reserved(t, disk))
		}
		disk.SetCapacity(1 << 30)
		n.clock.Advance(spaceInterval)
		if n.poll(); n.DiskFull() || reserved(t, disk) != testReserve {
			t.Errorf("round %d: %d bytes are reserved afterwards", round, reserved(t, disk))
		}
	}
}

func TestLogStartsOnAFullDiskAfterAnEarlyPowerCut(t *testing.T) {
	for _, hasEmptyReserve := range []bool{false, true} {
		disk := newDisk(t)
		if hasEmptyReserve { // as releases up to 0.7 leave it after such a cut
			if err := vfs.WriteFileAtomic(disk, "meta/"+ReserveName, nil); err != nil {
				t.Fatal(err)
			}
		}
		n := open(t, disk, nil)
		n.poll()
		n.KeepReserve(testReserve)

		disk = disk.Crash(nil)
		if got := reserved(t, disk); got != testReserve {
			t.Fatalf("%d bytes are reserved after the power cut", got)
		}
		fill(t, disk)
		n = open(t, disk, nil)
		n.KeepReserve(testReserve)
		n.poll()
		n.append(2, "delete")
		n.poll()
		if !slices.Equal(n.names, []string{"delete"}) {
			t.Errorf("committed %v", n.names)
		}
	}
}

func TestFullVotersElectAndKeepUpIndefinitely(t *testing.T) {
	q := newQuorum(t, 3)
	q.write("a", 1)
	snapshotAt := map[int32]int{}
	for _, m := range q.nodes {
		m.KeepReserve(testReserve)
		fill(t, m.disk)
	}
	q.reelect(2)
	for range 60 { // twice the reserve
		q.write("idle", 12)
		for id, m := range q.nodes {
			if m.WantsSnapshot(int64(len(m.batches)-snapshotAt[id]) * 100) {
				b := m.batches[len(m.batches)-1]
				if err := m.WriteSnapshot(b.Last, b.Epoch, b.TimestampMs, slices.Values(topics("a"))); err != nil {
					t.Fatal(err)
				}
				snapshotAt[id] = len(m.batches)
			}
		}
	}
	for id, m := range q.nodes {
		if m.HighWatermark() != q.leader().LogEnd() || reserved(t, m.disk) < testReserve/2 {
			t.Errorf("node %d is at %d of %d, with %d bytes reserved", id, m.HighWatermark(), q.leader().LogEnd(), reserved(t, m.disk))
		}
	}
}

func TestLogOutlastsAProgramThatTakesAllFreedSpace(t *testing.T) {
	disk := newDisk(t)
	n := open(t, disk, nil)
	n.poll()
	n.KeepReserve(testReserve)
	n.append(1, "a")
	n.poll()
	b := n.batches[len(n.batches)-1]
	if err := n.WriteSnapshot(b.Last, b.Epoch, b.TimestampMs, slices.Values(topics("a"))); err != nil {
		t.Fatal(err)
	}

	emptyReserve(t, disk, n.Log)
	n.clock.Advance(spaceInterval)
	n.poll()

	disk.SetCapacity(1 << 30)
	n.clock.Advance(spaceInterval)
	n.append(1, "b")
	n.poll()
	if !slices.Equal(n.names, []string{"a", "b"}) || n.DiskFull() {
		t.Errorf("committed %v, full: %t", n.names, n.DiskFull())
	}
}

func TestLogFreesItsSpaceOnceTheReserveIsNoLongerEmpty(t *testing.T) {
	disk := newDisk(t)
	n := open(t, disk, nil)
	n.poll()
	n.KeepReserve(testReserve)
	n.append(1, "a")
	n.poll()
	b := n.batches[len(n.batches)-1]
	if err := n.WriteSnapshot(b.Last, b.Epoch, b.TimestampMs, slices.Values(topics("a"))); err != nil {
		t.Fatal(err)
	}
	emptyReserve(t, disk, n.Log)
	n.clock.Advance(spaceInterval)
	n.poll()
	if start := n.store.LogStart(); start != 0 {
		t.Fatalf("with an empty reserve the log was trimmed to offset %d", start)
	}

	disk.SetCapacity(1 << 30)
	free, total, err := disk.Free("meta")
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(total - free + testReserve/2)
	n.clock.Advance(spaceInterval)
	n.poll()
	if start := n.store.LogStart(); start != n.latest().Offset {
		t.Errorf("the log starts at offset %d, and its snapshot ends at %d", start, n.latest().Offset)
	}
}

// emptyReserve acts as a program that takes every byte that is freed.
func emptyReserve(t *testing.T, disk *memfs.FS, l *Log) {
	t.Helper()
	disk.SetCapacity(1)
	if err := vfs.WriteFileAtomic(l.o.FS, "meta/drains-the-reserve", []byte("x")); !noRoom(err) {
		t.Fatalf("a write on the full disk returned %v", err)
	}
}
