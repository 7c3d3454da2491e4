package journal

import (
	"errors"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/node/storage/segment"
)

// reopen passes a log to the journal of a new start, and returns what the journal has said of it.
func (m *machine) reopen(l *lossyLog) (found Replayed, err error) {
	err = m.Recover(l.folder, l, func(r Replayed) error {
		found = r
		return nil
	})
	return found, err
}

func (m *machine) mustReopen(l *lossyLog) Replayed {
	m.t.Helper()
	found, err := m.reopen(l)
	check(m.t, err)
	return found
}

var (
	refuseSegments = errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.ENOSPC}
	refuseWrites   = errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC}
)

func TestStartAfterAKillNeitherWritesNorSyncsASegment(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.write(log.path(0), "one")
	m.append(log, "one")
	m.Stop()
	m.intercept = func(op errfs.Op, path string) error {
		if op == errfs.SyncAll || strings.HasSuffix(path, segment.ExtLog) && op.Changes() {
			t.Errorf("the start has done %s on %s", op, path)
		}
		return nil
	}
	m.start()
	m.wantWhole(Synced{"t-0": 3})
}

func TestFilesOfTheLastRunLastUntilTheirLogsAreFlushed(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	log.text = "one"
	log.syncItself(3)
	m.NoteSynced(log)
	m.append(log, "two")
	for _, text := range []string{"three", "four"} { // the second finds both files in use
		m.cutPower()
		m.wantWhole(Synced{"t-0": log.durable})
		if got, want := m.mustReopen(log), (Replayed{HasCopies: true, Flushed: 3, End: log.durable}); got != want {
			t.Errorf("the log is told %+v, want %+v", got, want)
		}
		m.append(log, text)
	}
	if log.durable != int64(len("onetwothree")) || log.flushed != 3 {
		t.Errorf("%d bytes are durable, and %d are flushed", log.durable, log.flushed)
	}
	check(t, m.Checkpoint(t.Context()))
	m.append(log, "five")
	if log.flushed != 6 || log.durable != int64(len(log.text)) {
		t.Errorf("after a checkpoint, %d bytes are durable, and %d are flushed", log.durable, log.flushed)
	}
	m.cutPower()
	m.wantSegment(log, 0, log.text)
}

func TestVoidsReachTheCopiesOfTheLastRun(t *testing.T) {
	for name, withdraw := range map[string]func(*machine, *lossyLog) error{
		"truncated": func(m *machine, l *lossyLog) error {
			m.mustReopen(l)
			return m.Void(l, math.MaxInt64)
		},
		"deleted": func(m *machine, l *lossyLog) error {
			m.mustReopen(l)
			m.Retire(l)
			return m.AwaitVoids()
		},
		"deleted while offline": func(m *machine, l *lossyLog) error {
			return errors.Join(m.RetireFolder(l.folder, false, func() error { return nil }), m.AwaitVoids())
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			log, bystander := m.createLog("t-0"), m.createLog("t-1")
			m.append(log, "one")
			m.w.active.sealed = true
			m.append(log, "two")
			m.append(bystander, "three")
			m.cutPower()
			check(t, withdraw(m, log))
			m.cutPower()
			m.wantSegment(log, 0, "")
			m.wantWhole(Synced{"t-1": 5})
		})
	}
}

func TestNewLogDoesNotGetTheCopiesOfOneThatWasBeingDeleted(t *testing.T) {
	m := newMachine(t)
	m.append(m.createLog("t-0"), "one")
	m.remove("/data/t-0")
	m.cutPower()
	log := m.createLog("t-0")
	if got := m.mustReopen(log); got != (Replayed{}) {
		t.Errorf("the new log is told %+v", got)
	}
	m.cutPower()
	m.wantSegment(log, 0, "")
}

func TestLogWithoutSpaceKeepsItsCopiesAndStaysClosed(t *testing.T) {
	m := newMachine(t)
	short, whole := m.createLog("t-0"), m.createLog("t-1")
	m.append(short, "one")
	m.store(whole.path(0), "two")
	m.append(whole, "two")
	for range 2 {
		m.powerOff()
		check(t, m.tryStart(refuseSegments))
		m.wantWhole(Synced{"t-0": 3, "t-1": 3})
		m.mustReopen(whole)
		if got := m.ListUnfinished(); !slices.Equal(got, []string{"t-0"}) {
			t.Errorf("%q are unfinished", got)
		}
		_, opening := m.reopen(short)
		straying := m.RetireFolder(short.folder, true, func() error { return nil })
		for _, err := range []error{opening, straying, m.age(), m.Remove()} {
			if !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("on a full disk: %v", err)
			}
		}
	}
	m.powerOff()
	check(t, m.tryStart(refuseSegments))
	m.freeDisk()
	m.mustReopen(short)
	m.wantSegment(short, 0, "one")
}

func TestDeletingALogWithoutSpaceFreesTheJournal(t *testing.T) {
	m := newMachine(t)
	log := m.newLog("t-0")
	m.append(log, "one")
	m.powerOff()
	check(t, m.tryStart(refuseSegments))
	check(t, m.RetireFolder(log.folder, false, func() error { return m.disk.RemoveAll(log.dir()) }))
	m.settle()
	m.cutPower()
	if m.exists(log.dir()) || strings.Contains(m.readJournal(), "one") {
		t.Error("the log or its record is still there")
	}
}

func TestReplayRemovesWhatIsDeletedOnlyIfItLacksSpace(t *testing.T) {
	for _, isFull := range []bool{false, true} {
		m := newMachine(t)
		log := m.createLog("t-0")
		trimmed := log.path(9) + segment.SuffixDeleted
		m.store(trimmed, "old")
		m.append(log, "one")
		m.powerOff()
		hasRemoved := false
		m.removeDeleted = func() error {
			hasRemoved = true
			return nil
		}
		m.intercept = func(op errfs.Op, path string) error {
			if isFull && op == errfs.Write && path == log.path(0) && (!hasRemoved || m.exists(trimmed)) {
				return syscall.ENOSPC
			}
			return nil
		}
		m.start()
		m.wantSegment(log, 0, "one")
		if hasRemoved != isFull || m.exists(trimmed) == isFull {
			t.Errorf("full: %t; removed logs: %t, kept the segment: %t", isFull, hasRemoved, m.exists(trimmed))
		}
	}
}

func TestMismatchOfADelayedReplayIsReportedBeforeTheLogOpens(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, buildBatch("aaa"))
	m.powerOff()
	check(t, m.tryStart(refuseSegments))
	m.store(log.path(0), buildBatch("xxx"))
	if got := m.mustReopen(log); !m.isIncomplete || got.End != math.MaxInt64 {
		t.Errorf("incomplete: %t; the log is told %+v", m.isIncomplete, got)
	}
}

func TestCleanStopSyncsTheLogsThatWereNotOpened(t *testing.T) {
	m := newMachine(t)
	log := m.newLog("t-0")
	m.append(log, "one")
	m.cutPower()
	check(t, errors.Join(m.Remove(), m.disk.SyncDir("/data")))
	m.powerOff()
	m.wantSegment(log, 0, "one")
	if m.readJournal() != "" || m.exists(m.o.guardPath()) {
		t.Error("the journal or its guard is left")
	}
}

// failNextSync leaves what the journal writes next only in the page cache.
func (m *machine) failNextSync(f *file) {
	m.faults.Set(errfs.Rule{Op: errfs.Sync, Path: FilePrefix + "*", Err: syscall.EIO, Before: func() {
		check(m.t, m.disk.FailWriteback(f.path))
	}})
}

func TestLastRoundCountsOnlyOnceItIsWrittenAgain(t *testing.T) {
	for name, c := range map[string]struct {
		faults []errfs.Rule
		want   string
	}{
		"with space":                       {nil, "onetwo"},
		"a full disk that copies on write": {[]errfs.Rule{refuseWrites}, "one"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			log := m.createLog("t-0")
			m.append(log, "one")
			m.write(log.path(0), "onetwo")
			m.failNextSync(m.w.active)
			m.append(log, "two")
			check(t, m.tryStart(c.faults...))
			m.wantWhole(Synced{"t-0": int64(len(c.want))})
			if got := m.mustReopen(m.createLog("t-1")); got.HasCopies != (c.faults != nil) {
				t.Errorf("a log without copies is told %+v", got)
			}
			m.cutPower()
			m.wantSegment(log, 0, c.want)
			m.wantWhole(Synced{"t-0": int64(len(c.want))})
		})
	}
}

func TestCopiesThatSeemWithdrawnDoNotComeBack(t *testing.T) {
	for name, withdraw := range map[string]func(*machine, *lossyLog) error{
		"void":     func(m *machine, l *lossyLog) error { return m.Void(l, math.MaxInt64) },
		"released": func(m *machine, _ *lossyLog) error { return m.age() },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			log := m.createLog("t-0")
			m.append(log, "one")
			m.append(m.createLog("t-1"), strings.Repeat("x", 10_000)) // the later rounds are in other pages
			m.append(m.createLog("t-2"), "two")
			m.failNextSync(m.w.active)
			if withdraw(m, log) == nil {
				t.Fatal("the sync has not failed")
			}
			m.start()
			m.store(log.path(0), "") // a truncation, which sees no copy to void
			m.cutPower()
			m.wantSegment(log, 0, "")
		})
	}
}

// The second run finds a topic id whose name is not synced, so its own copies do not say that the log is new.
func TestLogStaysNewWhileTheCopiesOfAnEarlierRunSaySo(t *testing.T) {
	m := newMachine(t)
	log := m.newLog("t-0")
	m.append(log, "one")
	m.cutPower()
	log.isNew = false
	m.mustReopen(log)
	m.append(log, "two")
	m.cutPower()
	m.wantSegment(log, 0, "onetwo")
	m.wantWhole(Synced{"t-0": 6})
}
