package dirs

import (
	"os"
	"testing"
	"time"

	"weir/internal/protocol/uuid"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

const (
	firstSegment = "/t-0/00000000000000000000.log"
	pointsFile   = "/a/" + checkpoint.RecoveryPointFile
)

// shorten leaves a gap after a segment, as compaction or a power cut does.
func (n *node) shorten(path string, size int64) {
	f, err := n.disk.Open(path, os.O_RDWR, 0)
	noError(n.t, err)
	noError(n.t, f.Truncate(size), f.Close())
}

// recoversTo restarts as after a reboot and checks where t-0 ends.
func (n *node) recoversTo(end int64) {
	n.t.Helper()
	noError(n.t, n.set.Crash(), n.disk.RemoveAll("/a/"+hintFile), n.disk.RemoveAll("/b/"+hintFile))
	l, _ := n.start().Log(tp("t", 0))
	if l == nil {
		n.t.Fatalf("offline: %v", n.set.Failures())
	}
	if l.LogEnd() != end {
		n.t.Fatalf("log end %d, want %d", l.LogEnd(), end)
	}
}

func TestUnlistedLogIsCutAtAGapOnlyIfItIsNew(t *testing.T) {
	for age, end := range map[time.Duration]int64{0: 1, time.Hour: 6} {
		t.Run(age.String(), func(t *testing.T) {
			n := newNode(t)
			n.start()
			n.shorten("/a"+firstSegment, n.threeSegments())
			at := time.Unix(1_800_000_000, 0)
			noError(t, n.disk.SetModTime(pointsFile, at), n.disk.SetModTime("/a"+firstSegment, at.Add(-age)))
			n.recoversTo(end)
			noError(t, n.set.WriteRecoveryPoints())
			n.recoversTo(end)
		})
	}
}

func TestLogCopiedInDuringACleanStopSurvivesACrash(t *testing.T) {
	n := newNode(t)
	n.start()
	n.shorten("/a"+firstSegment, n.threeSegments())
	noError(t, n.set.Close(1), n.disk.RemoveAll("/a/"+storage.InventoryFile), checkpoint.WriteOffsets(n.disk, pointsFile, nil))
	n.start()
	n.recoversTo(6)
}

func TestMovedLogWithAGapSurvivesACrash(t *testing.T) {
	n := newNode(t)
	n.start()
	old, _ := n.create(tp("t", 0), uuid.Zero)
	future, _, err := n.set.Create(tp("t", 0), old.TopicID(), n.set.ByPath("/b").ID, true)
	noError(t, err)
	for range 3 {
		noError(t, future.Roll())
		n.append(future, "x")
		n.append(future, "x")
	}
	noError(t, future.Flush(-1), n.set.Promote(tp("t", 0), future))
	n.shorten("/b"+firstSegment, future.Size()/6)
	n.recoversTo(6)
}
