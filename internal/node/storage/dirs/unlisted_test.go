package dirs

import (
	"os"
	"slices"
	"testing"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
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
	noError(n.t, n.set.Crash())
	l, _ := n.start().Log(tp("t", 0))
	if l == nil {
		n.t.Fatalf("offline: %v", n.set.Failures())
	}
	if l.LogEnd() != end {
		n.t.Fatalf("log end %d, want %d", l.LogEnd(), end)
	}
}

func TestUnlistedLogKeepsItsSegmentsWhateverTheirAge(t *testing.T) {
	for _, age := range []time.Duration{0, time.Hour} {
		t.Run(age.String(), func(t *testing.T) {
			n := newNode(t)
			n.start()
			n.shorten("/a"+firstSegment, n.threeSegments())
			at := time.Unix(1_800_000_000, 0)
			noError(t, n.disk.SetModTime(pointsFile, at), n.disk.SetModTime("/a"+firstSegment, at.Add(-age)))
			for range 2 {
				n.recoversTo(6)
				if findings := n.mustLog().Audit(0).Findings; !findings.Has(audit.Gap) {
					t.Fatalf("findings: %v", findings)
				}
			}
			noError(t, n.mustLog().AcceptLoss(), n.set.WriteLogStarts())
			n.recoversTo(6)
			noError(t, n.mustLog().Audit(0).Damage)
		})
	}
}

func TestNewLogIsCutAtAGapAndTheRestIsSetAside(t *testing.T) {
	for name, before := range map[string]func(*node){
		"never flushed": func(n *node) { noError(n.t, n.disk.Remove("/a/t-0/"+checkpoint.LeaderEpochFile)) },
		"secured":       func(*node) {},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			l, _ := n.create(tp("t", 0), uuid.Zero)
			if name == "secured" {
				n.set.SyncNames()
			}
			n.shorten("/a"+firstSegment, n.fill(l))
			before(n)
			want := []string{n.read("/a/t-0/00000000000000000002.log"), n.read("/a/t-0/00000000000000000004.log")}
			n.recoversTo(1)
			if got := n.strayFiles("/a"); !slices.Equal(got, want) {
				t.Errorf("set aside: %q, want %q", got, want)
			}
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
