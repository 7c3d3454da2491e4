package dirs

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

const startsFile = "/a/" + checkpoint.LogStartFile

// committedLog starts a registered node whose t-0 has three committed segments of two records.
func committedLog(t *testing.T) (*node, *storage.Log) {
	t.Helper()
	n := newNode(t)
	n.disk.SetNow(n.clock.Now)
	n.start()
	n.threeSegments()
	n.set.SyncNames()
	n.mustLog().SetHighWatermark(6)
	return n, n.mustLog()
}

func (n *node) setLogStart(l *storage.Log, offset int64) {
	n.t.Helper()
	_, err := l.SetLogStart(offset)
	noError(n.t, err)
}

// restartsWith kills and restarts the node, and checks the offsets of t-0.
func (n *node) restartsWith(start, end int64) {
	n.t.Helper()
	noError(n.t, n.set.Crash())
	n.start()
	n.mustLog().Start(n.mustLog().Config(), nil)
	if o := n.mustLog().Offsets(); o.LogStart != start || o.LogEnd != end {
		n.t.Fatalf("offsets %d to %d, want %d to %d\n%s", o.LogStart, o.LogEnd, start, end, &n.log)
	}
}

func (n *node) losePower(seed uint64) {
	n.disk = n.disk.Crash(rng.New(seed))
	n.fs = errfs.Wrap(n.disk)
}

func TestRaisedLogStartSurvivesAKillAndCostsNoTrust(t *testing.T) {
	for _, start := range []int64{3, 6} {
		n, l := committedLog(t)
		n.setLogStart(l, start)
		n.append(l, "x")
		noError(t, l.Flush(-1), n.set.WriteHighWatermarks()) // the flush writes the shortened epochs
		n.set.MarkFlushed(7)
		n.restartsWith(start, 7)
		isTrusted, high := n.set.isTrusted(), n.mustLog().HighWatermark()
		if text := n.log.String(); !isTrusted || high != 6 || strings.Contains(text, "WARN") {
			t.Errorf("start %d: trusted: %t, high watermark %d\n%s", start, isTrusted, high, text)
		}
	}
}

func TestRaisedLogStartSurvivesAPowerCut(t *testing.T) {
	for name, c := range map[string]struct {
		raise func(*node, *storage.Log)
		want  int64
	}{
		"retention": {func(n *node, l *storage.Log) {
			cfg := *l.Config()
			cfg.CleanupDelete, cfg.RetentionBytes = true, 1
			l.SetConfig(&cfg)
			_, err := l.Retain(n.clock.Now())
			noError(n.t, err)
		}, 4},
		"within unflushed records": {func(n *node, l *storage.Log) {
			n.append(l, "x", "y")
			n.setLogStart(l, l.SetHighWatermark(8))
		}, 8},
	} {
		for seed := range uint64(10) {
			n, l := committedLog(t)
			c.raise(n, l)
			n.losePower(seed)
			if n.start(); n.mustLog().LogStart() != c.want {
				t.Fatalf("%s, seed %d: log start %d\n%s", name, seed, n.mustLog().LogStart(), &n.log)
			}
		}
	}
}

func TestLoweredLogStartIsStoredBeforeAnyAppend(t *testing.T) {
	for name, lower := range map[string]func(*storage.Log) error{
		"restart":    func(l *storage.Log) error { return l.RestartAt(1) },
		"truncation": func(l *storage.Log) error { _, err := l.Truncate(1); return err },
	} {
		t.Run(name, func(t *testing.T) {
			n, l := committedLog(t)
			n.setLogStart(l, 5)
			noError(t, n.set.WriteLogStarts(), lower(l))
			n.append(l, "a", "b", "c", "d", "e")
			n.restartsWith(1, 6)
		})
	}
}

func TestKillDuringATruncationBelowTheLogStartRevealsNoDeletedRecord(t *testing.T) {
	n, l := committedLog(t)
	n.setLogStart(l, 5)
	n.fs.Set(errfs.Rule{Op: errfs.Create, Path: checkpoint.LogStartFile + "*", Err: syscall.EIO, Count: 1})
	if _, err := l.Truncate(3); err == nil {
		t.Fatal("the checkpoint was not written")
	}
	n.restartsWith(5, 5)
}

func TestLogStartThatTheLogNeverReachedIsIgnored(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(*node)
		want   int64
	}{
		"damaged, after a reboot": {func(n *node) {
			n.write(startsFile, "0\n1\nt 0 1000\n")
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			n, l := committedLog(t)
			n.setLogStart(l, 1)
			c.damage(n)
			n.restartsWith(c.want, 6)
			n.restartsWith(c.want, 6)
		})
	}
}

func TestCopyReplacesAFlippedBitButNotALaterWrite(t *testing.T) {
	for name, c := range map[string]struct {
		touched []string
		want    int64
	}{
		"flipped bit":                       {nil, 1},
		"written by Apache Kafka":           {[]string{startsFile}, 3},
		"flipped and copied with new times": {[]string{startsFile, "/a/" + checkpoint.MetaFile}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			n, l := committedLog(t)
			n.setLogStart(l, 1)
			n.write(startsFile, "0\n1\nt 0 3\n")
			for _, path := range c.touched {
				noError(t, n.disk.SetModTime(path, n.clock.Now().Add(time.Minute)))
			}
			n.restartsWith(c.want, 6)
		})
	}
}

func TestCopyReplacesACheckpointThatCannotBeParsed(t *testing.T) {
	for _, text := range []string{"garbage\n", strings.Repeat("\x00", 10), "0\n1\nt 0 3\nx\n"} {
		n, l := committedLog(t)
		n.setLogStart(l, 3)
		n.write(startsFile, text)
		n.restartsWith(3, 6)
	}
}

func TestCopyOutlastsACleanRestart(t *testing.T) {
	n, l := committedLog(t)
	n.setLogStart(l, 3)
	noError(t, n.set.Close(7))
	n.start()
	n.write(startsFile, "garbage\n")
	n.restartsWith(3, 6)
}

func TestCopyOutlastsAStopDuringRecovery(t *testing.T) {
	n, l := committedLog(t)
	n.setLogStart(l, 3)
	noError(t, n.set.Crash())
	s, err := Open(n.options())
	noError(t, err)
	s.Find()
	noError(t, s.Close(7))
	n.write(startsFile, "garbage\n")
	n.start()
	n.restartsWith(3, 6)
}

func TestRequestedLogStartsShareOneWriteAndWaitForIt(t *testing.T) {
	n := newNode(t)
	n.start()
	var logs []*storage.Log
	for i := range int32(20) {
		l, _ := n.create(tp("t", i), n.set.ByPath("/a").ID)
		n.append(l, "x", "y")
		noError(t, l.RequestLogStart(l.SetHighWatermark(2)))
		logs = append(logs, l)
	}
	writes := 0
	n.fs.Set(errfs.Rule{Op: errfs.Sync, Path: checkpoint.LogStartFile + "*", Before: func() {
		writes++
		n.append(logs[0], "not blocked")
		if logs[0].LogStart() != 0 {
			t.Error("the log start has moved before it was durable")
		}
	}})
	for _, l := range logs {
		if noError(t, l.CommitLogStart()); l.LogStart() != 2 {
			t.Errorf("%s starts at %d", l.Name(), l.LogStart())
		}
	}
	if writes != 1 {
		t.Errorf("%d writes", writes)
	}
}

func TestDeletionMakesRoomForItsCheckpoint(t *testing.T) {
	for name, c := range map[string]struct {
		inventory bool
		start     int64
		stored    bool
	}{
		"by deleting segments":      {false, 5, true},
		"by removing the inventory": {true, 1, true},
		"nothing to free":           {false, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			n, l := committedLog(t)
			if noError(t, n.set.WriteLogStarts()); !c.inventory {
				noError(t, n.disk.Remove("/a/"+storage.InventoryFile))
			}
			free, total, err := n.disk.Free("/a")
			noError(t, err)
			n.disk.SetCapacity(total - free)
			_, err = l.SetLogStart(c.start)
			if l.LogStart() != c.start || (err == nil) != c.stored || err != nil && !errors.Is(err, storage.ErrNoSpace) {
				t.Fatalf("log start %d: %v", l.LogStart(), err)
			}
			n.disk.SetCapacity(total)
			if !c.stored {
				n.setLogStart(l, c.start) // the client's retry
			}
			n.restartsWith(c.start, 6)
		})
	}
}

func TestRetentionGoesOnWhenItsCheckpointFindsNoSpace(t *testing.T) {
	n, l := committedLog(t)
	cfg := *l.Config()
	cfg.CleanupDelete, cfg.RetentionBytes = true, 1
	l.SetConfig(&cfg)
	n.fs.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
	if deleted, err := l.Retain(n.clock.Now()); deleted != 2 || err != nil {
		t.Fatalf("deleted %d segments: %v", deleted, err)
	}
	noError(t, l.RunDeletes(n.clock.Now().Add(time.Hour)))
}

func TestMovedLogKeepsItsLogStartAfterAKill(t *testing.T) {
	n := newNode(t)
	n.start()
	old, _ := n.create(tp("t", 0), uuid.Zero)
	future, _, err := n.set.Create(tp("t", 0), old.TopicID(), n.set.ByPath("/b").ID, true)
	noError(t, err)
	n.fill(future)
	future.SetHighWatermark(6)
	n.setLogStart(future, 3)
	noError(t, n.set.Promote(tp("t", 0), future))
	n.restartsWith(3, 6)
}

func TestTruncationOnAFullDiskHoldsAppendsUntilItIsStored(t *testing.T) {
	n, l := committedLog(t)
	n.setLogStart(l, 5)
	noError(t, n.set.WriteRecoveryPoints(), n.set.SetCleaned(tp("t", 0), l, 4))
	n.fs.Set(errfs.Rule{Op: errfs.Write, Path: "*-offset-checkpoint*", Err: syscall.ENOSPC})
	_, err := l.Truncate(1)
	noError(t, err)
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(1, nil, []byte("early"), nil)
	if _, err := l.Append(b.Build(), storage.Append{Assign: true, TxnVersion: -1}); !storage.Transient(err) {
		t.Fatalf("append: %v", err)
	}
	n.fs.Set()
	n.append(l, "a", "b", "c", "d", "e")
	for _, name := range []string{checkpoint.LogStartFile, checkpoint.RecoveryPointFile, checkpoint.CleanerOffsetFile} {
		if got := n.read("/a/" + name); got != "0\n1\nt 0 1\n" {
			t.Errorf("%s: %q", name, got)
		}
	}
	n.restartsWith(1, 6)
}

func TestInterruptedRestartDoesNotRaiseTheLogStart(t *testing.T) {
	n, l := committedLog(t)
	n.fs.Set(errfs.Rule{Op: errfs.Rename, Path: "*2.log", Err: syscall.EIO, Count: 1})
	if err := l.RestartAt(0); err == nil {
		t.Fatal("the restart was not interrupted")
	}
	n.restartsWith(0, 4)
}

// Fetchers wait for log starts, so a disk that hangs would otherwise stop the replication of the other directories.
func TestLogStartDoesNotWaitForAnotherDirectory(t *testing.T) {
	n, l := committedLog(t)
	hangs, release := make(chan struct{}), make(chan struct{})
	n.fs.Set(errfs.Rule{Op: errfs.Sync, Path: "/b/" + checkpoint.HighWatermarkFile + "*", Count: 1, Before: func() {
		close(hangs)
		<-release
	}})
	written, raised := make(chan error, 1), make(chan error, 1)
	go func() { written <- n.set.WriteHighWatermarks() }()
	<-hangs
	go func() {
		_, err := l.SetLogStart(3)
		raised <- err
	}()
	select {
	case err := <-raised:
		noError(t, err)
	case <-time.After(10 * time.Second):
		t.Error("the log start in /a waits for /b")
	}
	close(release)
	noError(t, <-written)
}

func TestLogStartFollowsALogThatIsMovedByHand(t *testing.T) {
	n, l := committedLog(t)
	n.setLogStart(l, 3)
	noError(t, n.set.Close(7), n.disk.Rename("/a/t-0", "/b/t-0"))
	n.start()
	n.restartsWith(3, 6)
}
