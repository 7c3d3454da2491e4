package metalog

import (
	"slices"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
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

func TestStartRewritesOnlyWhatNoHintOrSnapshotVouchesFor(t *testing.T) {
	const part, all = 1, 2
	for name, c := range map[string]struct {
		hint, snapshot int // how much of the log each covers
		isDurable      bool
		wantRewrite    bool
	}{
		"nothing":                     {wantRewrite: true},
		"hint":                        {hint: all, isDurable: true},
		"hint from before the sync":   {hint: all, wantRewrite: true},
		"older hint":                  {hint: part, isDurable: true, wantRewrite: true},
		"snapshot":                    {snapshot: all},
		"older snapshot":              {snapshot: part, wantRewrite: true},
		"hint and an older snapshot":  {hint: all, snapshot: part, isDurable: true},
		"snapshot and an older hint":  {hint: part, snapshot: all, isDurable: true},
		"unsynced hint over snapshot": {hint: all, snapshot: part, wantRewrite: true},
	} {
		t.Run(name, func(t *testing.T) {
			disk := newDisk(t)
			n := open(t, disk, nil)
			n.poll()
			hint := committedHint{Dir: n.o.Self.Dir}
			for covered := part; covered <= all; covered++ {
				n.append(n.Leader().Epoch, "t")
				n.poll()
				if c.hint == covered {
					hint = mustReadHint(t, n.Log)
				}
				if b := n.batches[len(n.batches)-1]; c.snapshot == covered {
					if err := n.WriteSnapshot(b.Last, b.Epoch, b.TimestampMs, slices.Values(topics("t"))); err != nil {
						t.Fatal(err)
					}
				}
			}
			hint.Durable = c.isDurable
			if err := n.writeHint(hint); err != nil {
				t.Fatal(err)
			}
			isRewritten := false
			noteWrite := errfs.Rule{Op: errfs.Write, Path: "*.log", Before: func() { isRewritten = true }}
			n = open(t, errfs.Wrap(disk, noteWrite), nil)
			if isRewritten != c.wantRewrite {
				t.Errorf("the start has written to the log: %t", isRewritten)
			}
			if got := mustReadHint(t, n.Log); got != hint {
				t.Errorf("the start has changed the hint from %+v to %+v", hint, got)
			}
		})
	}
}

func TestHintStillNamesALostRecordAsCommitted(t *testing.T) {
	q := newQuorum(t, 1)
	m := q.leader()
	q.run(100)
	q.stop(1, 2, 3)
	want := mustReadHint(t, m.Log)
	want.End.Offset, want.Durable = m.LogEnd()+1, true
	if err := m.writeHint(want); err != nil {
		t.Fatal(err)
	}
	want.Durable = false
	for range 2 {
		q.start(m.o.Self.ID)
		if got := mustReadHint(t, m.Log); got != want || !m.core.Incomplete() {
			t.Errorf("the hint is %+v, want %+v; the log counts as incomplete: %t", got, want, m.core.Incomplete())
		}
		q.stop(m.o.Self.ID)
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
