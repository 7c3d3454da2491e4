package metalog

import (
	"os"
	"slices"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
)

// flipBit changes the byte at position at of a file.
func flipBit(t *testing.T, fsys vfs.FS, name string, at int64) {
	t.Helper()
	f, err := fsys.Open(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{b[0] ^ 1}, at); err != nil {
		t.Fatal(err)
	}
}

// snapshot writes a snapshot of everything committed.
func (n *testNode) snapshot() {
	n.t.Helper()
	b := n.batches[len(n.batches)-1]
	if err := n.WriteSnapshot(b.Last, b.Epoch, b.TimestampMs, slices.Values(topics(n.names...))); err != nil {
		n.t.Fatal(err)
	}
}

func TestDamagedOldSnapshotDoesNotStopTheLog(t *testing.T) {
	const inHeader, inRecords = 70, 150
	for name, want := range map[string]int{"records": 2, "header": 1, "removed": 1, "newest too": 2} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk(t)
			n := open(t, disk, func(o *Options) { o.Limits.RetentionMs, o.Limits.RetentionBytes = 1<<40, 1<<40 })
			n.poll()
			for _, topic := range []string{"a", "b"} {
				n.append(1, topic)
				n.poll()
				n.snapshot()
			}
			switch old := n.path(n.snapshots[0]); name {
			case "records":
				flipBit(t, disk, old, inRecords)
			case "header":
				flipBit(t, disk, old, inHeader)
			case "newest too": // the log is now the only copy, and must stay
				flipBit(t, disk, old, inHeader)
				flipBit(t, disk, n.path(n.snapshots[1]), inRecords)
			default:
				if err := disk.Remove(old); err != nil {
					t.Fatal(err)
				}
			}
			n.clock.Advance(2 * time.Minute)
			if n.poll(); len(n.snapshots) != want {
				t.Fatalf("snapshots %v, want %d", n.snapshots, want)
			}
		})
	}
}
