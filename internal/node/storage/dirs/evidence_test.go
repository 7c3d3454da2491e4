package dirs

import (
	"errors"
	"math"
	"os"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
)

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// threeSegments creates /a/t-0 with three flushed segments of two batches each, and returns the size of a batch.
func (n *node) threeSegments() int64 {
	l, _ := n.create(tp("t", 0), uuid.Zero)
	return n.fill(l)
}

// fill is threeSegments for an existing log.
func (n *node) fill(l *storage.Log) int64 {
	for range 3 {
		noError(n.t, l.Roll())
		n.append(l, "x")
		n.append(l, "x")
	}
	noError(n.t, l.Flush(-1))
	return l.Size() / 6
}

func TestRecoveryWithoutCheckpointDeletesNoSegment(t *testing.T) {
	for name, torn := range map[string]int64{"gap left by compaction": 0, "damaged batch": 5} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			one := n.threeSegments()
			f, err := n.disk.Open("/a/t-0/00000000000000000000.log", os.O_RDWR, 0)
			noError(t, err)
			noError(t, f.Truncate(one+torn), f.Close(), n.disk.RemoveAll("/a/"+checkpoint.RecoveryPointFile))
			for range 2 { // the second start reads the checkpoint of the first
				noError(t, n.set.Crash())
				noError(t, n.start().WriteRecoveryPoints())
				_, err := n.disk.Stat("/a/t-0/00000000000000000004.log")
				noError(t, err)
				if l, _ := n.set.Log(tp("t", 0)); torn == 0 && (l == nil || l.LogEnd() != 6) || torn > 0 && l != nil {
					t.Fatalf("online: %t, failures: %v", l != nil, n.set.Failures())
				}
			}
		})
	}
}

func TestImpossibleLogStartDeletesNoSegment(t *testing.T) {
	n := newNode(t)
	n.start()
	n.threeSegments()
	noError(t, n.set.Close(1))
	noError(t, checkpoint.WriteOffsets(n.disk, "/a/"+checkpoint.LogStartFile, checkpoint.Offsets{tp("t", 0): math.MaxInt32}))
	for range 2 {
		if failures := n.start().Failures(); len(failures) != 0 {
			t.Errorf("failures: %v", failures)
		}
		_, err := n.disk.Stat("/a/t-0/00000000000000000000.log")
		noError(t, err, n.set.Crash())
	}
}

// Until the metadata says otherwise, the records below the first local segment may be in remote storage.
func TestLoadingAloneDoesNotRaiseTheStoredLogStart(t *testing.T) {
	n := newNode(t)
	n.start()
	n.threeSegments()
	noError(t, n.set.Close(1), n.disk.Remove("/a/t-0/00000000000000000000.log"))
	noError(t, checkpoint.WriteEpochs(n.disk, "/a/t-0/"+checkpoint.LeaderEpochFile, []epoch.Entry{{}}), n.start().Close(1))
	starts, err := checkpoint.ReadOffsets(n.disk, "/a/"+checkpoint.LogStartFile)
	noError(t, err)
	epochs, err := checkpoint.ReadEpochs(n.disk, "/a/t-0/"+checkpoint.LeaderEpochFile)
	noError(t, err)
	if starts[tp("t", 0)] != 0 || epochs[0].StartOffset != 0 {
		t.Errorf("log starts %v, epochs %v", starts, epochs)
	}
}

func TestSymlinkedPartitionKeepsItsCheckpoints(t *testing.T) {
	n, dir, target, p := newNode(t), t.TempDir(), t.TempDir()+"/moved", tp("t", 0)
	o := n.options()
	o.FS, o.LogDirs = vfs.OS(), []string{dir}
	meta := checkpoint.MetaProperties{Version: 1, ClusterID: cluster, NodeID: 1}
	noError(t, checkpoint.WriteMetaProperties(o.FS, dir+"/"+checkpoint.MetaFile, meta))
	start := func() {
		var err error
		n.set, err = Open(o)
		noError(t, err)
		noError(t, n.set.Load(t.Context()))
	}
	start()
	l, _ := n.create(p, uuid.Zero)
	n.append(l, "a", "b", "c")
	l.SetHighWatermark(3)
	_, err := l.SetLogStart(2)
	noError(t, err, n.set.Close(1), os.Rename(dir+"/t-0", target+".away"), os.Symlink(target, dir+"/t-0"))

	start()
	if _, _, err := n.set.Create(p, uuid.UUID{15: 77}, uuid.Zero, false); err == nil || len(n.set.Dirs()) != 1 {
		t.Errorf("dangling link: create: %v, %d live directories", err, len(n.set.Dirs()))
	}
	noError(t, n.set.Close(1), os.Rename(target+".away", target))

	start()
	if l, _ = n.set.Log(p); l == nil || l.LogStart() != 2 {
		t.Fatal("the linked log was not loaded with its log start offset")
	}
	if l.ChooseJournal() != nil {
		t.Error("the linked log uses the journal of what may be another volume")
	}
	noError(t, n.set.Delete(p, false), n.set.Close(1))
}
