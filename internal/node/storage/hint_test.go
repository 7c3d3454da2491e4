package storage

import (
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
)

func TestResumePointOfAnotherUserIsReplaced(t *testing.T) {
	runBehind(t, "no permission", func(t *testing.T, e behindEnv) {
		e.write(ResumePointFile, "by root")
		e.faults.Set(errfs.Rule{Op: errfs.Create, Path: ResumePointFile, Count: 1, Err: syscall.EACCES})
		e.append(spec{size: testChunkBytes})
		e.expectPoint(true)
		e.reopen(false)
		if e.log.SkippedBytes() == 0 {
			t.Error("recovery has not used the point")
		}
	})
}

func TestResumePointThatCannotBeWrittenIsSkipped(t *testing.T) {
	for _, op := range []errfs.Op{errfs.Any, errfs.Write, errfs.Sync, errfs.Close} {
		for _, cause := range []error{syscall.EPERM, syscall.EIO} {
			e := newEnv(t, nil)
			faults := errfs.Wrap(e.fs)
			e.fs = faults
			e.reopen(true)
			e.append(spec{})
			faults.Set(errfs.Rule{Op: op, Path: ResumePointFile, Err: cause})
			if err := e.log.storePoint(e.syncActive()); err != nil {
				t.Errorf("%s fails with %v: %v", op, cause, err)
			}
			e.append(spec{})
			check(t, e.log.Close())
		}
	}
}

// The same records may be fetched again after a truncation. They then match the point, but are not synced.
func TestResumePointThatCannotBeRemovedIsNotUsed(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{})
	e.append(spec{})
	check(t, e.log.storePoint(e.syncActive()))
	disk := e.fs.(*memfs.FS)
	faults := errfs.Wrap(disk)
	e.fs = faults
	e.reopen(true)
	faults.Set(
		errfs.Rule{Op: errfs.Remove, Path: ResumePointFile, Err: syscall.EPERM},
		errfs.Rule{Op: errfs.Create, Path: ResumePointFile, Err: syscall.EPERM},
	)
	_, err := e.log.Truncate(1)
	check(t, err)
	e.append(spec{})
	check(t, e.log.Flush(-1))
	released := e.copyFrom(disk)
	released.clean = false
	released.open()
	e.reopen(false)
	for name, l := range map[string]*Log{"still immutable": e.log, "removable again": released.log} {
		if l.SkippedBytes() > 0 || l.LogEnd() != 2 {
			t.Errorf("%s: recovery has skipped %d bytes, and the log ends at %d", name, l.SkippedBytes(), l.LogEnd())
		}
	}

	check(t, released.log.storePoint(released.syncActive()))
	released.reopen(false)
	if released.log.SkippedBytes() == 0 {
		t.Error("recovery has not used the next point")
	}
}
