package storage

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
)

func TestFailedFsyncOfADirectoryOrSnapshotIsNeverRetried(t *testing.T) {
	for _, rule := range []errfs.Rule{{Op: errfs.SyncDir}, {Op: errfs.Sync, Path: "*.snapshot"}} {
		e, f := faulty(t, nil)
		e.append(spec{id: 1})
		if err := errors.Join(e.log.Flush(-1), e.log.Roll()); err != nil {
			t.Fatal(err)
		}
		e.append(spec{id: 1, seq: 1})
		rule.Count, rule.Err = 1, syscall.ENOSPC
		f.Set(rule)
		for range 2 {
			if err := e.log.Flush(-1); !DiskFailed(err) || e.log.RecoveryPoint() != 1 {
				t.Errorf("%s: flush: %v, recovery point %d", rule.Op, err, e.log.RecoveryPoint())
			}
		}
	}
}

// Only a batch in the middle is recent, and the time index has lost its entry.
func TestRetentionKeepsRecordsThatAShortenedTimeIndexHides(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.RetentionMs, c.IndexIntervalBytes = 1000, 1 })
	for _, ts := range []int64{100, 200, 9000, 100, 100} {
		e.append(spec{ts: start.UnixMilli() + ts})
	}
	if err := errors.Join(e.log.Roll(), e.log.Flush(-1)); err != nil {
		t.Fatal(err)
	}
	f, err := e.fs.Open(testDir+"/00000000000000000000.timeindex", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Truncate(12), f.Close()); err != nil {
		t.Fatal(err)
	}
	e.reopen(true)
	for want, now := range []int64{9500, 10500} {
		e.log.SetHighWatermark(5)
		if n, err := e.log.Retain(time.UnixMilli(start.UnixMilli() + now)); n != want || err != nil {
			t.Fatalf("at %d ms: deleted %d segments, want %d: %v", now, n, want, err)
		}
	}
}
