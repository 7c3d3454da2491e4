package dirs

import (
	"path/filepath"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// nodeWithEpochs returns a running node whose log t-0 has one record for each of the epochs.
func nodeWithEpochs(t *testing.T, epochs ...int32) (*node, *storage.Log) {
	t.Helper()
	n := newNode(t)
	n.start()
	log, _ := n.create(tp("t", 0), uuid.UUID{0: 1, 15: 9})
	appendInEpochs(t, n, log, epochs...)
	return n, log
}

func appendInEpochs(t *testing.T, n *node, log *storage.Log, epochs ...int32) {
	t.Helper()
	for _, epoch := range epochs {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(n.clock.Now().UnixMilli(), nil, []byte("v"), nil)
		_, err := log.Append(b.Build(), storage.Append{Assign: true, LeaderEpoch: epoch, TxnVersion: -1})
		noError(t, err)
	}
}

func TestRestoredFolderKeepsHighWatermarkOnlyForCommittedRecords(t *testing.T) {
	for name, c := range map[string]struct {
		restored []int32
		clean    bool
		want     int64
	}{
		"same, clean stop":            {[]int32{1, 1, 3, 3}, true, 4},
		"same, killed":                {[]int32{1, 1, 3, 3}, false, 4},
		"prefix, killed":              {[]int32{1}, false, 1},
		"older tail, clean stop":      {[]int32{1, 1, 1, 1}, true, 2},
		"longer tail, clean stop":     {[]int32{1, 1, 1, 1, 1}, true, 2},
		"older tail, killed":          {[]int32{1, 1, 1, 1}, false, 2},
		"shorter tail, killed":        {[]int32{1, 2, 2}, false, 1},
		"newer tail, killed":          {[]int32{1, 1, 3, 4}, false, 3},
		"no common epoch, clean stop": {[]int32{0, 0, 0, 0}, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			backup, _ := nodeWithEpochs(t, c.restored...)
			noError(t, backup.set.Close(6))
			n, log := nodeWithEpochs(t, 1, 1, 3, 3)
			noError(t, log.Flush(-1), n.set.Close(7)) // otherwise the journal would restore the records
			log, _ = n.start().Log(tp("t", 0))
			n.set.MarkFlushed(7)
			log.SetHighWatermark(4)
			if c.clean {
				noError(t, n.set.Close(7))
			} else {
				noError(t, n.set.WriteHighWatermarks(), n.set.WriteLogStarts(), n.set.Crash())
			}
			noError(t, n.disk.RemoveAll(log.Dir()), n.disk.MkdirAll(log.Dir(), 0o755))
			for _, file := range backup.ls(log.Dir()) {
				path := filepath.Join(log.Dir(), file)
				n.write(path, backup.read(path))
			}
			for start := range 2 { // the evidence must survive a start that writes no checkpoint
				s := n.start()
				if log, _ = s.Log(tp("t", 0)); log.HighWatermark() != c.want {
					t.Errorf("start %d: high watermark %d, want %d", start, log.HighWatermark(), c.want)
				}
				if trusted := s.isTrusted(); start == 0 && trusted != (c.want == 4) {
					t.Errorf("trusted to hold all committed records: %t", trusted)
				}
				noError(t, s.Crash())
			}
		})
	}
}

// A checkpoint that stops at the inventory must not make recovery take a new epoch for a damaged one.
func TestInterruptedCheckpointCostsNoIntactBatch(t *testing.T) {
	n, log := nodeWithEpochs(t, 1, 1, 3, 3)
	log.SetHighWatermark(2)
	noError(t, n.set.WriteHighWatermarks(), n.set.WriteRecoveryPoints())
	interruptCheckpoint(t, n, log, 4, storage.InventoryFile)
	file := filepath.Join(log.Dir(), "00000000000000000000.log")
	raw := n.read(file)
	n.write(file, raw[:len(raw)/4*3])
	if log, _ = n.start().Log(tp("t", 0)); log.LogEnd() != 3 {
		t.Errorf("the log ends at %d", log.LogEnd())
	}
}

func TestInterruptedCheckpointDoesNotCommitAnotherHistory(t *testing.T) {
	n, log := nodeWithEpochs(t, 1, 1, 1)
	log.SetHighWatermark(3)
	noError(t, n.set.WriteHighWatermarks())
	_, err := log.Truncate(1)
	noError(t, err)
	appendInEpochs(t, n, log, 2, 2, 2)
	interruptCheckpoint(t, n, log, 4, checkpoint.HighWatermarkFile)
	if log, _ = n.start().Log(tp("t", 0)); log.HighWatermark() != 1 {
		t.Errorf("the high watermark is %d", log.HighWatermark())
	}
}

// interruptCheckpoint stops the node when a checkpoint of this high watermark reaches a file.
func interruptCheckpoint(t *testing.T, n *node, log *storage.Log, high int64, file string) {
	t.Helper()
	log.SetHighWatermark(high)
	n.fs.Set(errfs.Rule{Path: filepath.Join(filepath.Dir(log.Dir()), file+"*"), Err: syscall.EIO})
	_ = n.set.WriteHighWatermarks() // it takes the directory offline
	if len(n.told) == 0 {
		t.Fatalf("the checkpoint has not written %s", file)
	}
	n.fs.Set()
	noError(t, n.set.Crash())
}
