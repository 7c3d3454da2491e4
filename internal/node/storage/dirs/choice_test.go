package dirs

import (
	"strings"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
)

func TestNewLogsFollowTheFreeSpace(t *testing.T) {
	const percent = 1 << 30
	for _, x := range []struct {
		name         string
		usedA, usedB int64
		othersInB    int32
		wantInA      int // of 12
	}{
		{"similar disks take turns", 12, 10, 0, 6},
		{"half the space gets half as many", 55, 0, 0, 4},
		{"a filling disk gets none", 90, 60, 20, 0},
		{"two filling disks take turns", 90, 90, 0, 6},
		{"a topic spreads although one disk has fewer logs", 0, 0, 20, 6},
	} {
		n := newNode(t)
		a := &memfs.Volume{Dirs: []string{"/a"}, Capacity: 100 * percent, Foreign: x.usedA * percent}
		b := &memfs.Volume{Dirs: []string{"/b"}, Capacity: 100 * percent, Foreign: x.usedB * percent}
		n.fs = errfs.Wrap(memfs.Limited{FS: n.disk, VolumeOf: func(path string) *memfs.Volume {
			if strings.HasPrefix(path, "/a") {
				return a
			}
			return b
		}})
		for _, d := range n.start().Dirs() {
			free, total, err := n.fs.Free(d.Path)
			noError(t, err)
			d.RecordSpace(free, total)
		}
		for i := range x.othersInB {
			n.create(tp("other", i), n.set.Dirs()[1].ID)
		}
		inA := 0
		for i := range int32(12) {
			if _, d := n.create(tp("t", i), uuid.Zero); d.Path == "/a" {
				inA++
			}
		}
		if inA != x.wantInA {
			t.Errorf("%s: %d logs in /a, want %d", x.name, inA, x.wantInA)
		}
	}
}

func TestStallSendsNoLogToAFillingDisk(t *testing.T) {
	set := newNode(t).start()
	stalled, other := set.Dirs()[0], set.Dirs()[1]
	stalled.SetFaulty(true)
	stalled.RecordSpace(90, 100)
	for free, want := range map[uint64]*Dir{50: other, 5: stalled} {
		other.RecordSpace(free, 100)
		if got := set.NewChooser().Choose("t"); got != want {
			t.Errorf("with %d %% free on the other disk, chose %s, want %s", free, got.Path, want.Path)
		}
	}
}

func TestBusyDiskStillGetsNewLogs(t *testing.T) {
	set := newNode(t).start()
	busy := set.NewChooser().Choose("t")
	busy.checkpointing.limit = 0
	busy.checkpointing.Step()
	if got := set.NewChooser().Choose("t"); got != busy || !busy.Stalled() {
		t.Errorf("chose %s, want %s, whose checkpoint is overdue: %t", got.Path, busy.Path, busy.Stalled())
	}
}
