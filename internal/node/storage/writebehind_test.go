package storage

import (
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
)

const (
	testChunkBytes = 1000
	testRound      = time.Minute + 2*maxSyncPause
)

// behindEnv is a log under a running WriteBehind.
type behindEnv struct {
	*env
	faults   *errfs.FS
	reported chan error
}

func runBehind(t *testing.T, name string, test func(*testing.T, behindEnv)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			e := behindEnv{env: newEnv(t, nil), reported: make(chan error, 10)}
			e.faults = errfs.Wrap(e.fs)
			e.fs = e.faults
			e.reopen(true)
			w := NewWriteBehind(WriteBehindOptions{
				Clock: clock.System{}, ChunkBytes: testChunkBytes, Delay: time.Minute,
				Report: func(_ *Log, err error) { e.reported <- err },
			})
			w.Watch(e.log)
			go w.RunWrites(t.Context())
			go w.RunSyncs(t.Context())
			test(t, e)
		})
	})
}

func (e behindEnv) expectPoint(want bool) {
	e.t.Helper()
	time.Sleep(testRound)
	synctest.Wait()
	if got := e.log.flusher.resumeMark.Load() != nil; got != want {
		e.t.Errorf("the log has a resume point: %v", got)
	}
	if len(e.reported) > 0 {
		e.t.Error(<-e.reported)
	}
}

func TestWriteBehindWorksOnlyForFullChunks(t *testing.T) {
	runBehind(t, "small tails", func(t *testing.T, e behindEnv) {
		var operations atomic.Int64
		for _, hasPoint := range []bool{false, true} {
			e.append(spec{})
			e.faults.Set(errfs.Rule{Before: func() { operations.Add(1) }})
			e.expectPoint(hasPoint)
			e.faults.Set()
			e.append(spec{size: testChunkBytes})
			e.expectPoint(true)
		}
		if operations.Load() > 0 {
			t.Errorf("%d file operations", operations.Load())
		}
	})
}

func TestWriteBehindLosesNoError(t *testing.T) {
	for _, op := range []errfs.Op{errfs.Writeback, errfs.Sync} {
		runBehind(t, string(op), func(t *testing.T, e behindEnv) {
			e.faults.Set(errfs.Rule{Op: op, Path: "*.log", Count: 1, Err: syscall.EIO})
			e.append(spec{size: testChunkBytes})
			time.Sleep(2 * testRound)
			if err := <-e.reported; !DiskFailed(err) || e.hasResumePoint() {
				t.Errorf("reported %v; resume point: %v", err, e.hasResumePoint())
			}
			if err := e.log.Close(); !DiskFailed(err) {
				t.Errorf("Close returned %v", err)
			}
		})
	}
}

func TestWriteBehindOutlastsShortages(t *testing.T) {
	for name, rule := range map[string]errfs.Rule{
		"write-back":  {Op: errfs.Writeback, Err: syscall.ENOSPC},
		"epochs":      {Op: errfs.Write, Path: "leader-epoch*", Err: syscall.ENOSPC},
		"point":       {Op: errfs.Write, Path: ResumePointFile, Err: syscall.ENOSPC, Short: 20},
		"descriptors": {Op: errfs.Open, Path: ResumePointFile, Err: syscall.EMFILE},
	} {
		runBehind(t, name, func(t *testing.T, e behindEnv) {
			e.faults.Set(rule)
			e.append(spec{size: testChunkBytes})
			time.Sleep(testRound)
			e.faults.Set()
			e.expectPoint(true)
			e.reopen(false)
			if e.log.SkippedBytes() == 0 {
				t.Error("recovery has not used the point")
			}
		})
	}
}

// Each change runs within an fsync, so it would hang if it needed a lock that is held there.
func TestWriteBehindBlocksNothing(t *testing.T) {
	for name, change := range map[string]func(*env) error{
		"roll":    func(e *env) error { return e.log.Roll() },
		"restart": func(e *env) error { return e.log.RestartAt(0) },
		"delete":  func(e *env) error { return e.log.Delete() },
		"set aside": func(e *env) error {
			defer e.log.Abandon()
			return e.log.Rename(Stray, rng.New(1))
		},
	} {
		runBehind(t, name, func(t *testing.T, e behindEnv) {
			changed := make(chan error, 1)
			e.faults.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Count: 1, Before: func() {
				e.append(spec{})
				changed <- change(e.env)
			}})
			e.append(spec{size: testChunkBytes})
			e.expectPoint(false)
			check(t, <-changed)
		})
	}
}

func TestUnreadableResumePointCostsOnlyAFullRecovery(t *testing.T) {
	runBehind(t, "no permission", func(t *testing.T, e behindEnv) {
		e.append(spec{size: testChunkBytes})
		e.expectPoint(true)
		end := e.log.LogEnd()
		e.faults.Set(errfs.Rule{Op: errfs.Open, Path: ResumePointFile, Err: syscall.EACCES})
		e.reopen(false)
		e.faults.Set()
		if e.log.LogEnd() != end || e.hasResumePoint() {
			t.Errorf("the log ends at %d, want %d; resume point: %v", e.log.LogEnd(), end, e.hasResumePoint())
		}
	})
}
