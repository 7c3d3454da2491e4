package storage

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/errfs"
)

func TestFailedFsyncIsNeverRetried(t *testing.T) {
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO} {
		e, f := faulty(t, nil)
		e.append(spec{})
		f.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Count: 1, Err: errno})
		for range 2 {
			if err := e.log.Flush(-1); !errors.Is(err, errno) || errors.Is(err, ErrNoSpace) || e.log.RecoveryPoint() != 0 {
				t.Errorf("after %v: flush: %v, recovery point %d", errno, err, e.log.RecoveryPoint())
			}
		}
	}
}

// The next start would take a leftover file for the active segment, and its name for the log end.
func TestFailedRollLeavesNoSegment(t *testing.T) {
	e, f := faulty(t, nil)
	e.append(spec{})
	f.Set(errfs.Rule{Op: errfs.Create, Path: "*1.index", Count: 1, Err: syscall.EMFILE})
	if err := e.log.Roll(); !errors.Is(err, syscall.EMFILE) {
		t.Fatalf("roll: %v", err)
	}
	e.append(spec{})
	e.reopen(true)
	if end := e.log.LogEnd(); end != 2 {
		t.Errorf("log end %d after two appends", end)
	}
}

func TestTruncationWaitsForADescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, f := faulty(t, nil)
		for i := range int32(4) {
			e.append(spec{id: 1, seq: i})
		}
		e.reopen(true)
		e.log.clock = clock.System{}
		f.Set(errfs.Rule{Op: errfs.Open, Count: 3, Err: syscall.EMFILE}, errfs.Rule{Op: errfs.SyncDir, Count: 3, Err: syscall.ENFILE})
		if _, err := e.log.Truncate(2); err != nil {
			t.Fatal(err)
		}
		e.append(spec{id: 1, seq: 2})
		same(t, "offsets", e.offsets(), seq(0, 3))
	})
}

func TestTakenNameIsNoFailedDisk(t *testing.T) {
	for errno, failed := range map[error]bool{syscall.EEXIST: false, syscall.ENOTEMPTY: false, syscall.EIO: true} {
		if DiskFailed(&DiskError{Dir: "/d/t-0", Op: "rename", Err: errno}) != failed {
			t.Errorf("%v: want a failed disk: %t", errno, failed)
		}
	}
}
