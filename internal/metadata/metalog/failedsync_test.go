package metalog

import (
	"slices"
	"syscall"
	"testing"

	"weir/internal/base/vfs/errfs"
)

func TestRestartAfterFailedSyncKeepsLaterRecords(t *testing.T) {
	disk := newDisk(t)
	faults := errfs.Wrap(disk)
	n := open(t, faults, nil)
	n.poll()
	n.append(n.Leader().Epoch, "before")
	n.poll()
	faults.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Err: syscall.EIO})
	n.append(n.Leader().Epoch, "refused")
	if _, err := n.Poll(); err == nil {
		t.Fatal("the sync did not fail")
	}
	if err := disk.FailWriteback(n.dir); err != nil {
		t.Fatal(err)
	}

	n = open(t, disk, nil)
	n.poll()
	n.append(n.Leader().Epoch, "after")
	n.poll()

	n = open(t, disk.Crash(nil), nil)
	n.poll()
	if want := []string{"before", "refused", "after"}; !slices.Equal(n.names, want) {
		t.Errorf("found %v, not %v", n.names, want)
	}
}

func TestStartDoesNotRewriteSyncedRecords(t *testing.T) {
	disk := newDisk(t)
	n := open(t, disk, nil)
	n.poll()
	n.append(n.Leader().Epoch, "synced")
	n.poll()
	writes := 0
	open(t, errfs.Wrap(disk, errfs.Rule{Op: errfs.Write, Path: "*.log", Before: func() { writes++ }}), nil)
	if writes > 0 {
		t.Errorf("the start wrote %d times to the log", writes)
	}
}

func TestHintDoesNotVouchForRecordsThatAreFetchedAgain(t *testing.T) {
	q := newQuorum(t, 1)
	leader := q.leader()
	leader.append(leader.Leader().Epoch, "committed")
	q.run(1000)
	id := leader.Leader().ID
	if end := leader.findSyncedEnd(mustReadHint(t, leader.Log)); end != leader.LogEnd() {
		t.Fatalf("the hint vouches for offset %d of %d", end, leader.LogEnd())
	}
	f, err := leader.disk.Open(leader.segmentPath(0), syscall.O_WRONLY|syscall.O_TRUNC, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	q.start(id)
	if end := leader.findSyncedEnd(mustReadHint(t, leader.Log)); end != 0 {
		t.Errorf("the hint vouches for offset %d of an empty log", end)
	}
}

func mustReadHint(t *testing.T, l *Log) committedHint {
	t.Helper()
	h, err := l.readHint()
	if err != nil {
		t.Fatal(err)
	}
	return h
}
