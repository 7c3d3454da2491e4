package dirs

import (
	"errors"
	"testing"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

func TestPeriodicCheckpointsReadOnlyChangedLogs(t *testing.T) {
	const file = "/a/" + checkpoint.HighWatermarkFile
	n := newNode(t)
	s := n.start()
	busy, d := n.create(tp("foo", 0), uuid.Zero)
	idle, _ := n.create(tp("foo", 1), d.ID)
	table := d.tables[checkpoint.HighWatermarkFile]
	expect := func(want string) {
		t.Helper()
		if err := errors.Join(s.CheckIdle(), s.WriteHighWatermarks(), s.CheckIdle()); err != nil {
			t.Fatal(err)
		}
		if got := n.read(file); got != want {
			t.Fatalf("the checkpoint is %q, want %q", got, want)
		}
	}
	expect("0\n2\nfoo 0 0\nfoo 1 0\n")

	n.append(busy, "x", "y", "z")
	busy.SetHighWatermark(1)
	expect("0\n2\nfoo 0 1\nfoo 1 0\n")
	if len(d.saved.Committed["foo-0"]) != 1 {
		t.Fatalf("committed epochs %v", d.saved.Committed)
	}

	busy.SetHighWatermark(2)
	if !table.changes.Has(busy) || table.changes.Has(idle) {
		t.Fatal("the changed log alone should be queued")
	}
	expect("0\n2\nfoo 0 2\nfoo 1 0\n")
	if table.order == nil {
		t.Fatal("a moved high watermark made the checkpoint read every log")
	}

	if err := n.disk.Remove(file); err != nil {
		t.Fatal(err)
	}
	expect("0\n2\nfoo 0 2\nfoo 1 0\n")

	for _, p := range []checkpoint.TopicPartition{tp("zoo", 0), tp("bar", 3), tp("foo", 7), tp("bar", 1)} {
		n.create(p, d.ID)
	}
	expect("0\n6\nbar 1 0\nbar 3 0\nfoo 0 2\nfoo 1 0\nfoo 7 0\nzoo 0 0\n")
	if table.order == nil {
		t.Fatal("new logs made the checkpoint read every log")
	}
	for _, p := range []checkpoint.TopicPartition{tp("zoo", 0), tp("bar", 3), tp("foo", 7), tp("bar", 1)} {
		if err := s.Delete(p, false); err != nil {
			t.Fatal(err)
		}
	}

	if err := s.Delete(tp("foo", 1), false); err != nil {
		t.Fatal(err)
	}
	expect("0\n1\nfoo 0 2\n")

	busy.SetHighWatermark(3)
	if table.changes.Take(); s.CheckIdle() == nil {
		t.Fatal("a lost wake-up goes unnoticed")
	}
}

func TestNewLogsGetRecoveryPointsWithoutReadingOthers(t *testing.T) {
	n := newNode(t)
	s := n.start()
	_, d := n.create(tp("foo", 0), uuid.Zero)
	s.SyncNames()
	n.create(tp("bar", 0), d.ID)
	s.SyncNames()
	if got, want := n.read("/a/"+checkpoint.RecoveryPointFile), "0\n2\nbar 0 0\nfoo 0 0\n"; got != want {
		t.Fatalf("the checkpoint is %q, want %q", got, want)
	}
	if d.tables[checkpoint.RecoveryPointFile].order == nil {
		t.Fatal("a new log made the checkpoint read every log")
	}
}
