package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
)

// smallPace fills a file with one bulk.
var smallPace, bulk = Pace{Bytes: 4000}, strings.Repeat("b", 4000)

func (m *machine) isFilled() bool {
	select {
	case <-m.Filled():
		return true
	default:
		return false
	}
}

// watchCheckpoints lists the flushes of a log, and the storing of the recovery points.
func (m *machine) watchCheckpoints(log *lossyLog) (want func(...string)) {
	var steps []string
	log.onFlush = func(end int64, all bool) error {
		steps = append(steps, fmt.Sprint("flush ", end, all))
		return nil
	}
	m.storePoints = func() error {
		steps = append(steps, "store")
		return nil
	}
	return func(want ...string) {
		m.t.Helper()
		check(m.t, m.Checkpoint(m.t.Context()))
		if !slices.Equal(steps, want) {
			m.t.Errorf("the checkpoint's steps are %q, want %q", steps, want)
		}
		steps = nil
	}
}

func TestUnusedJournalCreatesNothing(t *testing.T) {
	m := newMachine(t)
	check(t, m.disk.MkdirAll(metadataLog, vfs.DirMode))
	m.store(metadataSegment, "")
	log := m.createLog("t-0")
	m.Sync(nil)
	check(t, errors.Join(m.Void(log, 1), m.age()))
	if m.readJournal() != "" || m.exists(m.o.tokenPath()) {
		t.Error("there are files")
	}
}

func TestRecordsLeaveTheJournalWhenTheOldestIsOld(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	wantSteps := m.watchCheckpoints(log)
	for _, end := range []int{6, 12, 18} { // the files take turns
		m.append(log, "one")
		m.clock.Advance(defaultCheckpointAge - time.Second)
		m.append(log, "two")
		wantSteps()
		m.clock.Advance(time.Second)
		wantSteps(fmt.Sprint("flush ", end, true), "store")
		cut := m.fork(nil)
		if left := cut.read(m.o.filePath(0)) + cut.read(m.o.filePath(1)); len(left) != 2*headerLen {
			t.Errorf("the files have %d bytes", len(left))
		}
		cut.start()
		cut.wantDurable(log)
		cut.wantWhole(Synced{})
		m.clock.Advance(defaultCheckpointAge)
		wantSteps()
	}
}

func TestFullFileIsReleasedAtOnceAndErasedWhenItIsOld(t *testing.T) {
	m := newPacedMachine(t, smallPace)
	log := m.createLog("t-0")
	wantSteps := m.watchCheckpoints(log)
	m.append(log, "one")
	m.append(log, bulk)
	if m.isFilled() {
		t.Error("a checkpoint is due before the files have switched")
	}
	m.clock.Advance(time.Second)
	m.append(log, "two")
	if !m.isFilled() {
		t.Error("no checkpoint is due")
	}
	wantSteps("flush 4003 false")
	wantSteps()
	cut := m.fork(nil)
	cut.start()
	cut.wantDurable(log)
	cut.wantWhole(Synced{"t-0": 4006})
	m.clock.Advance(defaultCheckpointAge - time.Second)
	wantSteps("store")
	if left := m.readJournal(); strings.Contains(left, "bbbb") || !strings.Contains(left, "two") {
		t.Error("the checkpoint has not erased just the old file")
	}
}

// The first block of the new generation is as long as that of the old one, so the old second block follows it.
func TestReusedFileBringsNoOldCopiesBack(t *testing.T) {
	m := newMachine(t)
	truncated, other := m.createLog("t-0"), m.createLog("t-1")
	m.append(other, "one")
	m.append(truncated, "two")
	for range 2 {
		m.w.active.sealed = true
		m.append(other, "one")
		check(t, m.Checkpoint(t.Context()))
	}
	check(t, m.Void(truncated, 3))
	m.store(truncated.path(0), "")
	m.cutPower()
	m.wantSegment(truncated, 0, "")
	m.wantWhole(Synced{"t-1": 9})
}

func TestFullJournalDeclinesUntilACheckpointHasMadeRoom(t *testing.T) {
	m := newPacedMachine(t, smallPace)
	log := m.createLog("t-0")
	m.append(log, bulk)
	m.append(log, bulk)
	m.append(log, "small")
	if log.durable != 8005 {
		t.Errorf("a full file takes nothing while the other is busy: %d bytes are durable", log.durable)
	}
	m.append(log, bulk)
	if log.durable != 8005 || len(m.readJournal()) > 2*6000 {
		t.Errorf("%d bytes are durable, in files of %d", log.durable, len(m.readJournal()))
	}
	cut := m.fork(nil)
	cut.start()
	cut.wantDurable(log)
	check(t, m.Checkpoint(t.Context()))
	m.Sync([]Log{log})
	m.cutPower()
	m.wantSegment(log, 0, log.text)
}

func TestInterruptedCheckpointKeepsTheCopiesAndIsRepeated(t *testing.T) {
	const crowd = 2*MaxOwnSyncs + 3
	for _, isPressed := range []bool{false, true} {
		for _, failing := range []int{0, MaxOwnSyncs - 1, MaxOwnSyncs, crowd - 1} {
			m := newMachine(t)
			var logs []*lossyLog
			for i := range crowd {
				logs = append(logs, m.createLog(fmt.Sprint("t-", i)))
				m.append(logs[i], "one")
			}
			m.pressed.Store(isPressed)
			logs[failing].onFlush = func(int64, bool) error { return syscall.ENOSPC }
			if err := m.age(); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("log %d has failed, and the checkpoint returns %v", failing, err)
			}
			cut := m.fork(nil)
			cut.start()
			cut.wantDurable(logs...)
			logs[failing].onFlush = nil
			check(t, m.Checkpoint(t.Context()))
			m.cutPower()
			m.wantDurable(logs...)
			m.wantWhole(Synced{})
		}
	}
}

func TestCheckpointEndsBetweenTwoLogsWhenItIsCanceled(t *testing.T) {
	m := newMachine(t)
	first, second := m.createLog("t-0"), m.createLog("t-1")
	m.append(first, "one")
	m.append(second, "two")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first.onFlush = func(int64, bool) error {
		cancel()
		return nil
	}
	m.clock.Advance(defaultCheckpointAge)
	if err := m.Checkpoint(ctx); !errors.Is(err, context.Canceled) || second.flushed > 0 {
		t.Errorf("the checkpoint returns %v, and has flushed %d more bytes", err, second.flushed)
	}
	m.cutPower()
	m.wantDurable(first, second)
}

func TestOnlyAFullDiskLetsACheckpointDoWithoutRecoveryPoints(t *testing.T) {
	for refusal, want := range map[error]error{syscall.ENOSPC: nil, syscall.EMFILE: nil, syscall.EIO: syscall.EIO} {
		m := newMachine(t)
		m.append(m.createLog("t-0"), "one")
		m.storePoints = func() error { return refusal }
		err := m.age()
		if isKept := strings.Contains(m.readJournal(), "one"); !errors.Is(err, want) || isKept != (want != nil) {
			t.Errorf("%v: the checkpoint returns %v, and keeps the copy: %t", refusal, err, isKept)
		}
	}
}

func TestCheckpointSyncsTheFilesOfALogThatWasGivenUp(t *testing.T) {
	m := newMachine(t)
	check(t, m.Create())
	log, removed := m.newLog("t-0"), m.newLog("t-1")
	check(t, m.disk.MkdirAll(log.dir(), vfs.DirMode))
	m.write(log.path(0), "one")
	m.write(log.path(3), "two")
	for _, l := range []*lossyLog{log, removed} {
		l.text, l.onFlush = "one", func(int64, bool) error { return ErrGivenUp }
		l.roll()
		m.append(l, "two")
	}
	check(t, m.age())
	m.cutPower()
	m.wantDurable(log)
	m.wantWhole(Synced{})
}

func TestCheckpointFlushesOnlyWhatIsNotVoid(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	wantSteps := m.watchCheckpoints(log)
	advance := func() { m.clock.Advance(defaultCheckpointAge) }

	m.append(log, "one")
	log.roll()
	m.append(log, "two")
	check(t, m.Void(log, 3))
	advance()
	wantSteps("flush 6 true", "store")

	m.append(log, "dropped")
	check(t, m.Void(log, 100))
	log.text, log.durable = "onetwo", 6
	m.append(log, "new")
	cut := m.fork(nil)
	cut.start()
	cut.wantSegment(log, 3, "twonew")
	cut.wantWhole(Synced{"t-0": 9})
	advance()
	wantSteps("flush 9 true", "store")

	m.append(log, "deleted")
	m.Retire(log)
	advance()
	wantSteps("store")
}

func TestRecordsThatArriveDuringACheckpointStayDurable(t *testing.T) {
	m := newPacedMachine(t, smallPace)
	log := m.createLog("t-0")
	m.append(log, "one")
	log.onFlush = func(int64, bool) error {
		m.append(log, bulk)
		m.append(log, "two") // finds the active file full
		return nil
	}
	check(t, m.age())
	m.cutPower()
	m.wantSegment(log, 0, log.text)
}

func TestCheckpointFlushesSeveralLogsAtATimeOnlyWhileBothFilesAreFull(t *testing.T) {
	for fills, want := range []int{1, 1, MaxOwnSyncs} {
		synctest.Test(t, func(t *testing.T) {
			j, release := openJournal(t, clock.System{}), make(chan struct{})
			var begun atomic.Int64
			for range 2 * MaxOwnSyncs {
				j.Sync([]Log{&fakeLog{onFlush: func() {
					begun.Add(1)
					<-release
				}}})
			}
			for range fills {
				j.w.active.sealed = true
				j.Sync([]Log{new(fakeLog)})
			}
			time.Sleep(defaultCheckpointAge)
			result := make(chan error)
			go func() { result <- j.Checkpoint(t.Context()) }()
			synctest.Wait()
			if begun.Load() != int64(want) {
				t.Errorf("after %d full files, %d flushes run at once", fills, begun.Load())
			}
			close(release)
			check(t, <-result)
		})
	}
}

func TestCheckpointThatIsNotDueWritesNothing(t *testing.T) {
	m := newMachine(t)
	m.append(m.createLog("t-0"), "one")
	m.store(metadataSegment, "")
	m.faults.Intercept = func(op errfs.Op, path string) error {
		if op.Changes() {
			t.Error(op, path)
		}
		return nil
	}
	check(t, m.Checkpoint(t.Context()))
}
