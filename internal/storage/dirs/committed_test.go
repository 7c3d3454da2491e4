package dirs

import (
	"path/filepath"
	"testing"

	"weir/internal/protocol/batch"
	"weir/internal/protocol/uuid"
	"weir/internal/storage"
)

// nodeWithEpochs returns a running node whose log t-0 has one record for each of the epochs.
func nodeWithEpochs(t *testing.T, epochs ...int32) (*node, *storage.Log) {
	t.Helper()
	n := newNode(t)
	n.start().RecordExtents(7)
	log, _ := n.create(tp("t", 0), uuid.UUID{0: 1, 15: 9})
	for _, epoch := range epochs {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(n.clock.Now().UnixMilli(), nil, []byte("v"), nil)
		_, err := log.Append(b.Build(), storage.Append{Assign: true, LeaderEpoch: epoch, TxnVersion: -1})
		noError(t, err)
	}
	return n, log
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
				if trusted := s.Verdict().PreviousEpoch == 7; start == 0 && trusted != (c.want == 4) {
					t.Errorf("trusted to hold all committed records: %t", trusted)
				}
				noError(t, s.Crash())
			}
		})
	}
}
