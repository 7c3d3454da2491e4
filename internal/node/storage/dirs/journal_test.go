package dirs

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/topicset"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/journal"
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

const journalFiles = journal.FilePrefix + "*"

// journaledNode has one record of t-0 in /a, which only the journal holds.
func journaledNode(t *testing.T) (*node, *storage.Log, *Dir) {
	n := newNode(t)
	n.start()
	log, d := n.create(tp("t", 0), idOfA)
	n.append(log, "one")
	noError(t, log.SyncRecords())
	return n, log, d
}

func (n *node) powerOff() {
	noError(n.t, n.set.Crash())
	n.disk = n.disk.Crash(nil)
	n.fs = errfs.Wrap(n.disk)
}

func TestJournalCheckpointStoresTheRecoveryPoints(t *testing.T) {
	n, _, d := journaledNode(t)
	if count, _ := d.SyncWaits(); count != 1 {
		t.Errorf("%d waits are counted", count)
	}
	n.clock.Advance(time.Minute)
	d.CheckpointJournal(t.Context())
	n.powerOff()
	if got := n.read("/a/" + checkpoint.RecoveryPointFile); got != "0\n1\nt 0 1\n" {
		t.Errorf("the recovery points are %q", got)
	}
}

func TestOnlyAFailedDiskInAJournalCheckpointTakesTheDirectoryOffline(t *testing.T) {
	for name, c := range map[string]struct {
		disturb     func(*node, *Dir, context.CancelFunc)
		wantOffline bool
	}{
		"canceled": {func(_ *node, _ *Dir, cancel context.CancelFunc) { cancel() }, false},
		"stopped":  {func(_ *node, d *Dir, _ context.CancelFunc) { d.stopJournal() }, false},
		"full": {func(n *node, _ *Dir, _ context.CancelFunc) {
			n.fs.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
		}, false},
		"failed": {func(n *node, _ *Dir, _ context.CancelFunc) {
			n.fs.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Err: syscall.EIO})
		}, true},
	} {
		n, _, d := journaledNode(t)
		ctx, cancel := context.WithCancel(t.Context())
		c.disturb(n, d, cancel)
		n.clock.Advance(time.Minute)
		d.CheckpointJournal(ctx)
		cancel()
		if err := n.set.Failure(d); (err != nil) != c.wantOffline {
			t.Errorf("%s: the directory's failure is %v", name, err)
		}
		n.powerOff()
		if log, _ := n.start().Log(tp("t", 0)); log == nil || log.LogEnd() != 1 {
			t.Errorf("%s: the record is lost", name)
		}
	}
}

func TestDirectoryThatIsLetGoLeavesItsJournalAlone(t *testing.T) {
	for name, letGo := range map[string]func(*node, *Dir){
		"failed": func(n *node, d *Dir) { n.set.Fail(d, syscall.EIO) },
		"killed": func(n *node, _ *Dir) { noError(t, n.set.Crash()) },
		"not closed cleanly": func(n *node, _ *Dir) {
			n.fs.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Err: syscall.EIO})
			if err := n.set.Close(1); !errors.Is(err, syscall.EIO) {
				t.Errorf("the stop returns %v", err)
			}
		},
	} {
		n, _, d := journaledNode(t)
		letGo(n, d)
		n.fs.Set(errfs.Rule{Before: func() { t.Errorf("%s: a checkpoint uses the disk", name) }})
		n.clock.Advance(time.Minute)
		d.CheckpointJournal(t.Context())
		n.fs.Set()
		n.powerOff()
		if log, _ := n.start().Log(tp("t", 0)); log == nil || log.LogEnd() != 1 {
			t.Errorf("%s: the record is lost", name)
		}
	}
}

func TestStopIsCleanOnlyWithoutAJournal(t *testing.T) {
	for _, refusal := range []error{nil, syscall.EIO} {
		n, _, _ := journaledNode(t)
		n.fs.Set(errfs.Rule{Op: errfs.Remove, Path: journalFiles, Err: refusal})
		err := n.set.Close(1)
		n.disk = n.disk.Crash(nil)
		names := n.ls("/a")
		isClean := slices.Contains(names, checkpoint.CleanShutdownFile)
		if !errors.Is(err, refusal) || isClean != (refusal == nil) || isClean == slices.ContainsFunc(names, isJournal) {
			t.Errorf("the stop returns %v, and leaves %v", err, names)
		}
	}
}

func TestDirectoryWhoseReplayFailsOpensNoLog(t *testing.T) {
	n := newNode(t)
	n.start()
	log, _ := n.create(tp("t", 0), idOfB)
	n.append(log, "one")
	noError(t, log.SyncRecords())
	n.powerOff()
	n.fs.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.EIO})
	if log, _ := n.start().Log(tp("t", 0)); log != nil || len(n.set.Dirs()) != 1 {
		t.Errorf("the log is open: %t; %d directories are online", log != nil, len(n.set.Dirs()))
	}
	if count, total := n.set.AllDirs()[1].SyncWaits(); count != 0 || total != 0 {
		t.Errorf("the directory has had %d waits", count)
	}
	noError(t, n.set.Close(1))
	n.fs.Set()
	if log, _ := n.start().Log(tp("t", 0)); log == nil || log.LogEnd() != 1 {
		t.Error("the record is lost")
	}
}

func TestNameIsNotUsedAgainUntilItsCopiesAreVoid(t *testing.T) {
	n, _, d := journaledNode(t)
	noError(t, n.set.Delete(tp("t", 0), false))
	n.fs.Set(errfs.Rule{Op: errfs.Write, Path: journalFiles, Err: syscall.ENOSPC})
	if _, _, err := n.set.Create(tp("t", 0), uuid.UUID{15: 77}, idOfA, false); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the creation returns %v", err)
	}
	d.SyncNames()
	n.fs.Set()
	d.SyncNames() // repeats what was refused
	noError(t, n.set.Failure(d))
	n.powerOff()
	if log, _ := n.start().Log(tp("t", 0)); log != nil {
		t.Error("the deleted log is back")
	}
}

func TestFailedVoidTakesTheDirectoryOffline(t *testing.T) {
	n, _, d := journaledNode(t)
	noError(t, n.set.Delete(tp("t", 0), false))
	n.fs.Set(errfs.Rule{Op: errfs.Write, Path: journalFiles, Err: syscall.EIO})
	d.SyncNames()
	if err := n.set.Failure(d); !errors.Is(err, syscall.EIO) {
		t.Errorf("the directory's failure is %v", err)
	}
}

func TestFlushMarkNeedsAJournal(t *testing.T) {
	for name, c := range map[string]struct {
		fault errfs.Rule
		want  bool
	}{
		"no fault":       {want: true},
		"no journal":     {fault: errfs.Rule{Op: errfs.Create, Path: "/a/" + journalFiles, Err: syscall.ENOSPC}},
		"no mark":        {fault: errfs.Rule{Op: errfs.Create, Path: flushMarkFile + "*", Err: syscall.ENOSPC}},
		"no synced name": {fault: errfs.Rule{Op: errfs.SyncDir, Path: "/a", Skip: 1, Err: syscall.EIO}},
	} {
		n := newNode(t)
		d := n.start().Dirs()[0]
		n.set.Dirs()[1].MarkFlushed(7, topicset.AllExcept()) // creates the metadata log's folder
		n.fs.Set(c.fault)
		isMarked := d.MarkFlushed(7, topicset.AllExcept("a", "b"))
		n.fs.Set()
		n.powerOff()
		topics := n.start().FlushedTopics(Registration{Epoch: 7, Dirs: []uuid.UUID{idOfA}})
		if isMarked != c.want || c.want && topics.String() != "except:a,b" || !c.want && !topics.IsEmpty() {
			t.Errorf("%s: marked: %t; the next start finds %v", name, isMarked, topics)
		}
		if n.set.WasFlushed(7, nil) || n.set.WasFlushed(7, []uuid.UUID{idOfB, newID}) {
			t.Errorf("%s: directories that are not there have a mark", name)
		}
	}
}

// Only the journal knows that the log has synced this record.
func TestLossBelowTheSyncedEndRevokesTheFlushMark(t *testing.T) {
	for _, readError := range []error{nil, syscall.EMFILE} {
		n, log, d := journaledNode(t)
		d.MarkFlushed(7, topicset.AllExcept())
		n.append(log, "two")
		noError(t, log.SyncApart(2), d.journal.Load().Create())
		n.powerOff()
		n.shorten("/a/t-0/00000000000000000000.log", 0)
		n.fs.Set(errfs.Rule{Op: errfs.Open, Path: flushMarkFile, Err: readError})
		n.start()
		n.fs.Set()
		if n.set.WasFlushed(7, []uuid.UUID{idOfA}) {
			t.Errorf("the directory vouches for a log that has lost a record (reading the mark: %v)", readError)
		}
	}
}

func TestReplayOnAFullDiskUsesTheReserve(t *testing.T) {
	n := newSmallNode(t, 0)
	noError(t, n.set.Crash())
	n.volume.Capacity, n.reserve = 100<<20, 1<<20
	n.boot(n.disk)
	log, _ := n.create(tp("t", 0), uuid.Zero)
	n.set.SyncNames()
	noError(t, n.tryAppend(log, 1), log.Flush(-1), n.tryAppend(log, recordBytes), log.SyncRecords())
	n.powerOff()
	n.fill()
	n.boot(n.disk)
	if log, _ := n.set.Log(tp("t", 0)); log == nil || log.LogEnd() != 2 {
		t.Errorf("the record is lost\n%s", &n.log)
	}
}

func TestJournalDoesNotGrowIntoTheReserve(t *testing.T) {
	n := newSmallNode(t, smallDisk/100)
	for file, want := range map[string]bool{journal.FilePrefix + "0": false, flushMarkFile: true} {
		if _, content := n.set.findClaims("/a/" + file); (content.Percent > 0) != want {
			t.Errorf("%s may take %d%% of the reserve", file, content.Percent)
		}
	}
}

var noSpaceForSegments = errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.ENOSPC}

func TestReplayRemovesDeletedLogsOnlyIfItLacksSpace(t *testing.T) {
	for _, isFull := range []bool{false, true} {
		n, _, _ := journaledNode(t)
		old, _ := n.create(tp("old", 0), idOfA)
		noError(t, n.set.Delete(tp("old", 0), false))
		n.set.SyncNames()
		n.powerOff()
		isWaiting := func() bool { return slices.Contains(n.ls("/a"), filepath.Base(old.Dir())) }
		n.fs.Intercept = func(op errfs.Op, name string) error {
			if isFull && op == errfs.Write && strings.HasSuffix(name, ".log") && isWaiting() {
				return syscall.ENOSPC
			}
			return nil
		}
		n.start()
		if n.mustLog().LogEnd() != 1 || isWaiting() == isFull {
			t.Errorf("full: %t; the log ends at %d, beside %q", isFull, n.mustLog().LogEnd(), n.ls("/a"))
		}
	}
}

func TestLogWithoutSpaceForItsReplayStaysOfflineAlone(t *testing.T) {
	for name, fault := range map[string]errfs.Rule{
		"records": noSpaceForSegments,
		"folder":  {Op: errfs.Mkdir, Path: "t-0", Err: syscall.ENOSPC},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			other, _ := n.create(tp("other", 0), idOfA)
			n.append(other, "flushed")
			noError(t, other.Flush(-1), n.set.Dirs()[0].journal.Load().Create())
			log, _ := n.create(tp("t", 0), idOfA)
			n.append(log, "one")
			noError(t, log.SyncRecords())
			for _, stop := range []func(){func() {}, func() { n.set.Close(7) }} { // a stop must keep the copies too
				stop()
				n.powerOff()
				n.fs.Set(fault)
				d := n.start().Dirs()[0]
				n.clock.Advance(time.Minute)
				d.CheckpointJournal(t.Context())
				failures := n.set.Failures()
				if len(failures) != 1 || !storage.Transient(failures[0].Err) || !d.Online() {
					t.Fatalf("the failures are %v\n%s", failures, &n.log)
				}
			}
			noError(t, n.set.Delete(tp("other", 0), false))
			n.fs.Set()
			n.set.Tick(n.clock.Now())
			if log := n.mustLog(); log.LogEnd() != 1 {
				t.Errorf("with space, the log ends at %d", log.LogEnd())
			}
		})
	}
}

func TestLogThatIsDeletedWhileItLacksSpaceStaysDeleted(t *testing.T) {
	n, _, _ := journaledNode(t)
	n.powerOff()
	n.fs.Set(errfs.Rule{Op: errfs.Mkdir, Path: "t-0", Err: syscall.ENOSPC})
	d := n.start().Dirs()[0]
	noError(t, n.set.Delete(tp("t", 0), false), d.awaitRetired())
	n.powerOff()
	if log, _ := n.start().Log(tp("t", 0)); log != nil {
		t.Error("the log is back")
	}
}

func TestCheckpointWaitsUntilTheLogsAreLoaded(t *testing.T) {
	n, _, _ := journaledNode(t)
	n.powerOff()
	set, err := Open(n.options())
	noError(t, err)
	defer set.Crash()
	set.Find()
	n.clock.Advance(time.Minute)
	holdsRecord := func() bool {
		set.Dirs()[0].CheckpointJournal(t.Context())
		return strings.Contains(n.read("/a/"+journal.FilePrefix+"0"), "one")
	}
	if !holdsRecord() {
		t.Error("a checkpoint has run before the logs were opened")
	}
	noError(t, set.Load(t.Context()))
	if holdsRecord() {
		t.Error("no checkpoint has run after the logs were opened")
	}
}

func TestFullDiskDoesNotCostTheLongerOfTwoDuplicates(t *testing.T) {
	n := newNode(t)
	n.start()
	old, _ := n.create(tp("t", 0), idOfA)
	moved, _, err := n.set.Create(tp("t", 0), old.TopicID(), n.set.Dirs()[1].ID, true)
	noError(t, err)
	n.append(moved, "one")
	noError(t, old.Flush(-1), moved.Flush(-1))
	n.set.SyncNames()
	n.powerOff()
	noError(t, n.disk.Rename(moved.Dir(), "/b/t-0"))
	n.fs.Set(errfs.Rule{Op: errfs.Rename, Path: "t-0", Err: syscall.ENOSPC})
	o := n.options()
	o.Clock = &taskClock{Manual: n.clock} // opens the shorter log first
	set := n.startWith(o)
	n.fs.Set()
	set.Tick(n.clock.Now())
	log, _ := set.Log(tp("t", 0))
	if log == nil || log.Dir() != "/b/t-0" || len(set.Failures()) > 0 {
		t.Fatalf("the longer log is not in use\n%s", &n.log)
	}
	n.append(log, "two")
}
