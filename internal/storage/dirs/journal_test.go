package dirs

import (
	"syscall"
	"testing"

	"weir/internal/base/vfs/errfs"
	"weir/internal/base/vfs/memfs"
	"weir/internal/protocol/uuid"
)

// A replica that moves away and back has the same name and topic id as before.
func TestReplayPutsNoRecordsOfADeletedLogIntoItsSuccessor(t *testing.T) {
	for name, faults := range map[string][]errfs.Rule{
		"renamed":          nil,
		"removed in place": {{Op: errfs.Rename, Path: "t-0", Err: syscall.ENOSPC}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			dirID := n.start().Dirs()[0].ID
			old, _ := n.create(tp("t", 0), dirID)
			n.append(old, "one", "two")
			noError(t, old.SyncRecords())
			n.fs.Set(faults...)
			noError(t, n.set.Delete(tp("t", 0), false))
			n.fs.Set()
			successor, _ := n.create(tp("t", 0), dirID)
			n.append(successor, "new")
			noError(t, successor.SyncRecords(), n.set.Crash())
			n.disk = n.disk.Crash(nil)
			n.fs = errfs.Wrap(n.disk)
			log, _ := n.start().Log(tp("t", 0))
			if log == nil || log.LogEnd() != 1 {
				t.Errorf("the new log does not have just its own record\n%s", &n.log)
			}
		})
	}
}

func TestPowerCutInATruncationKeepsTheJournaledRecordsBelowIt(t *testing.T) {
	n := newNode(t)
	var cuts []*memfs.FS
	n.fs.Intercept = func(op errfs.Op, _ string) error {
		if cuts != nil && op.Changes() {
			cuts = append(cuts, n.disk.Crash(nil))
		}
		return nil
	}
	n.start()
	log, _ := n.create(tp("t", 0), uuid.Zero)
	n.append(log, "kept")
	n.append(log, "dropped")
	noError(t, log.SyncRecords())
	cuts = []*memfs.FS{n.disk.Crash(nil)}
	noError(t, log.DropFrom(1), n.set.Crash())
	for i, disk := range append(cuts, n.disk.Crash(nil)) {
		n.disk, n.fs = disk, errfs.Wrap(disk)
		log, _ := n.start().Log(tp("t", 0))
		if log == nil || log.LogEnd() == 0 {
			t.Errorf("a power cut at step %d of %d loses an acknowledged record", i, len(cuts))
		}
		noError(t, n.set.Crash())
	}
}
