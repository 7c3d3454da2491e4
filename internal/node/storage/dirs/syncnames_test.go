package dirs

import (
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
)

func TestSecureDoesNotRetryAFailedFsync(t *testing.T) {
	n := newNode(t)
	s := n.start()
	n.create(tp("foo", 0), uuid.Zero)
	n.fs.Set(errfs.Rule{Op: errfs.SyncDir, Path: "/a", Err: syscall.EDQUOT})
	s.SyncNames()
	if len(s.OfflineDirs()) != 1 {
		t.Error("the directory is still online")
	}
}

// What a full disk or a descriptor shortage prevents is done by a later call.
func TestSecureOnAFullDisk(t *testing.T) {
	n := newNode(t)
	s := n.start()
	l, _ := n.create(tp("foo", 0), uuid.Zero)
	n.fs.Set(errfs.Rule{Op: errfs.SyncDir, Err: syscall.ENOSPC})
	s.SyncNames()
	if !l.IsNew() || len(s.Dirs()) != 2 {
		t.Fatalf("unsecured %t, %d directories", l.IsNew(), len(s.Dirs()))
	}
	n.fs.Set()
	s.SyncNames()
	if l.IsNew() {
		t.Error("the log is not sure with space on the disk")
	}
	synced := 0
	if err := s.Delete(tp("foo", 0), false); err != nil {
		t.Fatal(err)
	}
	n.fs.Set(errfs.Rule{Op: errfs.SyncDir, Err: syscall.EMFILE})
	s.SyncNames()
	n.fs.Set(errfs.Rule{Op: errfs.SyncDir, Before: func() { synced++ }})
	s.SyncNames()
	first := synced
	s.SyncNames()
	if first == 0 || synced != first {
		t.Errorf("the directory with a renamed log was synced %d times, and then %d times", first, synced-first)
	}
}

func TestFlushSyncsTheFolderOfAFailedCreation(t *testing.T) {
	n := newNode(t)
	n.start()
	noError(t, n.disk.MkdirAll("/a/t-0", 0o755))
	l, _ := n.create(tp("t", 0), idOfA)
	n.append(l, "x")
	noError(t, l.Flush(-1))
	if _, err := n.disk.Crash(nil).Stat("/a/t-0"); err != nil {
		t.Errorf("a power cut has taken a flushed log: %v", err)
	}
}
