package dirs

import (
	"strings"
	"testing"

	"weir/internal/common/base/topicset"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// markWithCheckpoints stores the marks of epoch 7, and checkpoints that show every record.
func (n *node) markWithCheckpoints() {
	for i := range int32(2) {
		l, d := n.set.Log(tp("t", i))
		noError(n.t, l.SyncRecords())
		l.SetHighWatermark(l.LogEnd())
		noError(n.t, d.WriteHighWatermarks())
	}
	n.set.MarkFlushed(7)
}

// restart follows a power cut. The new process does all that it can before it registers.
func (n *node) restart(incarnation uuid.UUID) *Set {
	n.powerOff()
	s := n.start()
	s.NoteStart(incarnation)
	noError(n.t, s.WriteHighWatermarks(), s.WriteRecoveryPoints())
	return s
}

// A start may end before it registers, and it overwrites the checkpoints that show what is missing.
func TestLossIsKnownUntilTheBrokerRegisters(t *testing.T) {
	const segment = "/b/t-1/00000000000000000000.log"
	emptyLog := func(n *node) { n.write(segment, "") }
	for name, c := range map[string]struct {
		unflushed string
		damage    func(n *node)
		marked    bool
		formerEnd int64
	}{
		"nothing is lost": {"u", func(*node) {}, true, 0},
		// It may have been deleted on purpose, which only the broker can tell.
		"a folder is gone": {"u", func(n *node) { noError(t, n.disk.RemoveAll("/b/t-1")) }, true, 1},
		"the disk is emptied": {"u", func(n *node) {
			for _, name := range []string{"t-1", checkpoint.RecoveryPointFile, checkpoint.HighWatermarkFile} {
				noError(t, n.disk.RemoveAll("/b/"+name))
			}
		}, false, 0},
		"a log is emptied":            {"u", emptyLog, false, 0},
		"an unflushed log is emptied": {"t", emptyLog, true, 0},
		"a log cannot be opened": {"u", func(n *node) {
			n.write("/b/t-1/"+checkpoint.PartitionFile, "not a topic id")
		}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.runInEpoch7()
			n.markWithCheckpoints()
			noError(t, n.set.Close(7)) // otherwise the journal would restore the records
			n.start()
			for _, d := range n.set.Dirs() {
				d.MarkFlushed(7, topicset.AllExcept(c.unflushed))
			}
			n.die()
			c.damage(n)
			noError(t, n.disk.SyncVolume("/b"))
			for start := range byte(3) {
				s := n.restart(uuid.UUID{start + 1})
				if got := s.WasFlushed(7, []uuid.UUID{idOfA, idOfB}); got != c.marked {
					t.Errorf("start %d has the mark: %t", start, got)
				}
				if log, _ := s.Log(tp("t", 1)); log == nil && s.FormerEnd(tp("t", 1)) != c.formerEnd {
					t.Errorf("start %d does not know how far the missing log has reached", start)
				}
			}
			n.set.ForgetMissing()
			noError(t, n.set.WriteHighWatermarks(), n.set.WriteRecoveryPoints())
			if end := n.restart(uuid.UUID{9}).FormerEnd(tp("t", 1)); end != 0 {
				t.Errorf("after a registration, the log is still missed up to offset %d", end)
			}
		})
	}
}

func TestFlushMarkCountsOnlyForTheLastRegistration(t *testing.T) {
	second, third, other := uuid.UUID{2}, uuid.UUID{3}, uuid.UUID{4}
	first, shutDown := Registration{Epoch: 7}, Registration{Epoch: 7, InControlledShutdown: true}
	noteStopping := func(n *node) {
		for _, d := range n.set.Dirs() {
			d.NoteStopping()
		}
	}
	stopCleanly := func(epoch int64) func(*node) { return func(n *node) { noError(t, n.set.Close(epoch)) } }
	for name, c := range map[string]struct {
		before func(n *node)
		last   Registration
		want   bool
	}{
		"crash":         {func(*node) {}, first, true},
		"revoked":       {func(n *node) { n.set.UnmarkFlushed() }, first, false},
		"earlier run":   {func(n *node) { n.set.MarkFlushed(6) }, first, false},
		"wiped disk":    {func(n *node) { n.formatEmpty("/b", idOfB) }, first, false},
		"replaced disk": {func(n *node) { n.formatEmpty("/b", newID) }, first, false},

		"files restored from a backup": {func(n *node) {
			const name = "/b/" + checkpoint.MetaFile
			text, err := vfs.ReadFile(n.disk, name)
			noError(t, err, vfs.WriteFileAtomic(n.disk, name, text))
		}, first, false},
		"a start without a quorum, and a clean stop": {func(n *node) {
			noError(t, n.restart(second).Close(-1))
		}, first, true},
		"a crash just after the next registration": {
			func(n *node) { n.restart(second) }, Registration{Epoch: 9, Incarnation: second}, true,
		},
		"another program has registered": {
			func(n *node) { n.restart(second) }, Registration{Epoch: 9, Incarnation: other}, false,
		},

		"a snapshot from before a shutdown": {func(*node) {}, shutDown, false},
		"a crash during a shutdown":         {noteStopping, shutDown, true},
		"a new mark during a shutdown":      {func(n *node) { noteStopping(n); n.set.MarkFlushed(7) }, shutDown, true},
		"a clean stop, and a crash": {func(n *node) {
			noteStopping(n)
			stopCleanly(7)(n)
			n.restart(second)
		}, shutDown, true},
		"files removed after a clean stop": {func(n *node) {
			stopCleanly(7)(n)
			noError(t, n.disk.Remove("/b/"+checkpoint.RecoveryPointFile))
			n.start().Verdict()
		}, first, false},
	} {
		n := newNode(t)
		n.runInEpoch7()
		n.markWithCheckpoints()
		c.before(n)
		noError(t, n.disk.SyncVolume("/b"))
		c.last.Dirs = []uuid.UUID{idOfA, idOfB}
		if got := n.restart(third).FlushedTopics(c.last); got.IsAll() != c.want || got.IsEmpty() == c.want {
			t.Errorf("%s: the marked topics are %v", name, got)
		}
	}
}

// A registration stops listing a directory that has failed, and its replacement may have the same id.
func TestReplacementOfAFailedDiskIsNotTakenForAnAddedOne(t *testing.T) {
	for used, want := range map[uuid.UUID]bool{idOfA: true, idOfB: false, uuid.DirUnassigned: false} {
		n := newNode(t)
		n.runInEpoch7()
		n.markWithCheckpoints()
		n.die()
		n.formatEmpty("/b", idOfB)
		last := Registration{Epoch: 7, Dirs: []uuid.UUID{idOfA}, Used: []uuid.UUID{used}}
		if got := n.start().FlushedTopics(last); got.IsAll() != want {
			t.Errorf("with a replica in %s, the marked topics are %v", used, got)
		}
	}
}

func TestMissingJournalIsNamedOnlyAfterACrash(t *testing.T) {
	for _, hasCrashed := range []bool{false, true} {
		n := newNode(t)
		n.runInEpoch7()
		n.markWithCheckpoints()
		if hasCrashed {
			noError(t, n.set.Crash(), n.disk.Remove("/a/.weir-journal-0"), n.disk.Remove("/a/.weir-journal-1"))
		} else {
			noError(t, n.set.Close(7))
		}
		isMarked := n.start().WasFlushed(7, []uuid.UUID{idOfA, idOfB})
		isNamed := strings.Contains(n.log.String(), "the journal is missing")
		if isMarked == hasCrashed || isNamed != hasCrashed {
			t.Errorf("crashed: %t, marked: %t\n%s", hasCrashed, isMarked, &n.log)
		}
	}
}

func TestFlushMarkStaysSmallInACrashLoop(t *testing.T) {
	n := newNode(t)
	n.runInEpoch7()
	n.markWithCheckpoints()
	for start := range byte(maxMarkedStarts + 3) {
		n.restart(uuid.UUID{start + 1})
	}
	if mark := n.set.Dirs()[0].readFlushMark(); len(mark.starts) != maxMarkedStarts || mark.epoch != 7 {
		t.Errorf("the mark is %+v", mark)
	}
}

// A follower that catches up learns of commits before it has synced their records.
func TestUnsyncedCommitIsNotTakenForALoss(t *testing.T) {
	n, log, d := journaledNode(t)
	synced := *log.Config()
	synced.FlushMessages = 1
	log.SetConfig(&synced)
	n.set.MarkFlushed(7)
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(n.clock.Now().UnixMilli(), nil, []byte("v"), nil)
	_, err := log.Append(b.Build(), storage.Append{Assign: true, DeferSync: true, TxnVersion: -1})
	log.SetHighWatermark(log.LogEnd())
	noError(t, err, d.WriteHighWatermarks())
	if !n.restart(uuid.UUID{2}).WasFlushed(7, []uuid.UUID{idOfA, idOfB}) {
		t.Errorf("the mark is gone:\n%s", &n.log)
	}
}

func TestFlushedTopicsAreThoseOfEveryDirectory(t *testing.T) {
	for text, want := range map[string]string{
		"epoch=7 topics=except:b\n":    "except:a,b",
		"epoch=7 topics=only:a,b\n":    "only:b",
		"epoch=70 topics=except:b\n":   "only:",
		"epoch=7 topics=except:b":      "only:", // cut short
		"epoch=7 new topics=except:\n": "only:", // by a later release
		"7":                            "only:", // by release 0.8
	} {
		n := newNode(t)
		n.runInEpoch7()
		n.set.MarkFlushed(7)
		n.set.Dirs()[0].MarkFlushed(7, topicset.AllExcept("a"))
		noError(t, vfs.WriteHint(n.disk, "/b/"+flushMarkFile, []byte(text)))
		noError(t, n.disk.SyncVolume("/b"))
		noError(t, n.set.Crash())
		n.disk = n.disk.Crash(nil)
		o := n.options()
		o.FS = n.disk
		last := Registration{Epoch: 7, Dirs: []uuid.UUID{idOfA, idOfB}}
		if got := n.startWith(o).FlushedTopics(last); got.String() != want {
			t.Errorf("%q: got %v, want %s", text, got, want)
		}
	}
}

// The checkpoints list a new log with the offset 0, also after it has taken its first records.
func TestYoungLogWithoutAFolderIsMissing(t *testing.T) {
	n := newNode(t)
	n.start()
	gone, kept := tp("t", 0), tp("t", 1)
	log, _ := n.create(gone, idOfA)
	n.create(kept, idOfB)
	noError(t, n.set.WriteRecoveryPoints())
	n.die()
	noError(t, n.disk.RemoveAll(log.Dir()), n.disk.SyncVolume("/a"))
	for start := range byte(2) {
		s := n.restart(uuid.UUID{start + 1})
		if !s.IsMissing(gone) || s.IsMissing(kept) || s.IsMissing(tp("t", 2)) {
			t.Errorf("start %d misses the wrong logs", start)
		}
	}
}
