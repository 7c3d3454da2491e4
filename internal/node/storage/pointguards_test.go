package storage

import (
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/base/vfs/space"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// The guards of resume points hide each other in a whole recovery, so these tests ask each of them directly.

// pointEnv is a log of two records of one producer, on a disk that can fail or lose power.
type pointEnv struct {
	*env
	disk   *memfs.FS
	faults *errfs.FS
}

func newPointEnv(t *testing.T) pointEnv {
	e := pointEnv{env: newEnv(t, nil)}
	e.disk = e.fs.(*memfs.FS)
	e.faults = errfs.Wrap(e.disk)
	e.fs = e.faults
	e.reopen(true)
	e.append(spec{id: 1})
	e.append(spec{id: 1, seq: 1})
	return e
}

func (e pointEnv) raisePoint() {
	e.t.Helper()
	check(e.t, e.log.storePoint(e.syncActive()))
	if !e.hasResumePoint() {
		e.t.Fatal("the log has no resume point")
	}
}

func (e pointEnv) cutPower() *env {
	after := e.copyFrom(e.disk.Crash(nil))
	after.clean = false
	return after
}

func (e pointEnv) appendAborted() {
	for _, b := range [][]byte{build(spec{id: 2, txn: true}), marker(2, 0, true, 0)} {
		_, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication})
		check(e.t, err)
	}
}

func TestDamagedOrLaterPointFileIsNotDecoded(t *testing.T) {
	e := newPointEnv(t)
	e.raisePoint()
	raw := e.content(resumePath)
	for i := range raw {
		raw[i] ^= 1
		damaged := decodeResumePoint(raw)
		raw[i] ^= 1
		if damaged != nil || decodeResumePoint(raw[:i:i]) != nil {
			t.Fatalf("a file that is damaged or torn at byte %d is decoded", i)
		}
	}
	p := decodeResumePoint(raw)
	producers, err := p.producers.AppendBinary(nil)
	check(t, err)
	p.Version++
	later, err := p.encode(producers)
	if err != nil || decodeResumePoint(later) != nil {
		t.Errorf("a later version is decoded; %v", err)
	}
}

func TestPointIsUsedOnlyForTheLogThatItDescribes(t *testing.T) {
	otherEpochs := []epoch.Entry{{Epoch: 0, StartOffset: 0}, {Epoch: 1, StartOffset: 1}}
	for name, change := range map[string]func(*env, *Evidence){
		"the same log":          func(*env, *Evidence) {},
		"a lost checkpoint":     func(_ *env, past *Evidence) { past.CheckpointLost = true },
		"an unlisted log":       func(_ *env, past *Evidence) { past.Unlisted = true },
		"other leader epochs":   func(e *env, _ *Evidence) { check(t, writeEpochs(e.fs, testDir, otherEpochs)) },
		"a log without segment": func(e *env, _ *Evidence) { check(t, segment.Remove(e.fs, testDir, 0, "")) },
	} {
		e := newPointEnv(t)
		e.raisePoint()
		after := e.cutPower()
		o := after.options()
		change(after, &o.Evidence)
		l, err := openLocal(o)
		check(t, err)
		if want := name == "the same log"; (l.SkippedBytes() > 0) != want || after.hasResumePoint() != want {
			t.Errorf("%s: skipped %d bytes; the point is kept: %t", name, l.SkippedBytes(), after.hasResumePoint())
		}
	}
}

func TestNoPointIsCapturedWhileAnythingBeforeItIsInDoubt(t *testing.T) {
	someID := uuid.UUID{1}
	for name, change := range map[string]func(pointEnv, *pendingPoint){
		"nothing":               func(pointEnv, *pendingPoint) {},
		"an unsynced topic id":  func(e pointEnv, _ *pendingPoint) { check(t, e.log.identity.stage(someID)) },
		"an unsynced directory": func(e pointEnv, _ *pendingPoint) { e.log.identity.unsyncedDir = true },
		"an unsynced segment": func(e pointEnv, p *pendingPoint) {
			check(t, e.log.Roll())
			e.append(spec{})
			p.segment = e.log.view.Load().active()
		},
		"a roll":              func(e pointEnv, _ *pendingPoint) { check(t, e.log.Roll()) },
		"a repair":            func(e pointEnv, _ *pendingPoint) { e.log.health.repairs.Add(1) },
		"a closed log":        func(e pointEnv, _ *pendingPoint) { e.log.draft.gone = ErrClosed },
		"suspended producers": func(e pointEnv, _ *pendingPoint) { e.log.producers.state.Suspend(1, ErrChanged) },
		"lost producers":      func(e pointEnv, _ *pendingPoint) { e.log.producers.baseLost.Store(true) },
		"a damaged index": func(e pointEnv, p *pendingPoint) {
			e.appendAborted()
			e.flipBit(firstFile(segment.ExtTxnIndex), 8*9)
			_, err := e.log.Truncate(3)
			check(t, err)
			p.repairs = e.log.health.Repairs()
		},
	} {
		e := newPointEnv(t)
		p := &pendingPoint{repairs: e.log.health.Repairs(), segment: e.log.view.Load().active()}
		change(e, p)
		check(t, p.segment.PrepareMark())
		if got := e.log.capturePoint(p); got != (name == "nothing") {
			t.Errorf("%s: captured %t", name, got)
		}
	}
}

func TestNoPointFollowsADamagedBatch(t *testing.T) {
	e := newPointEnv(t)
	e.flipBit(firstFile(segment.ExtLog), 8*int(e.log.Size())-1)
	if p, _ := e.log.syncActive(); p != nil {
		t.Errorf("got %+v", p.Mark)
	}
}

func TestPointIsNotStoredAfterAChangeOrAFailedSync(t *testing.T) {
	for name, change := range map[string]func(*Log){
		"an unsynced truncation": func(l *Log) { l.truncationUnsynced.Store(true) },
		"a failed fsync":         func(l *Log) { l.flusher.syncErr = segment.ErrWriteback },
		"a full disk": func(l *Log) {
			disk := memfs.New()
			disk.SetCapacity(1)
			l.gate = &space.Gate{FS: disk, Dir: "/", Reserve: space.NewReserve(disk, "/reserve")}
		},
	} {
		e := newPointEnv(t)
		p := e.syncActive()
		change(e.log)
		err := e.log.storePoint(p)
		if e.hasResumePoint() {
			t.Errorf("%s: the point is stored; %v", name, err)
		}
	}
}

func TestStoredPointAndWhatItDescribesSurviveAPowerCut(t *testing.T) {
	for name, prepare := range map[string]func(pointEnv){
		"the first point": func(pointEnv) {},
		"the first aborted transaction": func(e pointEnv) {
			e.raisePoint()
			e.appendAborted()
		},
		"a new segment": func(e pointEnv) {
			e.raisePoint()
			check(t, e.log.Flush(-1))
			check(t, e.log.Roll())
			e.append(spec{})
		},
		"a new leader epoch": func(e pointEnv) { e.append(spec{leader: 1}) },
	} {
		e := newPointEnv(t)
		check(t, e.log.Flush(-1))
		prepare(e)
		e.raisePoint()
		after := e.cutPower()
		after.open()
		if got, want := after.log.SkippedBytes(), e.log.view.Load().activeEnd; got != want {
			t.Errorf("%s: recovery has skipped %d of %d bytes", name, got, want)
		}
	}
}

func TestPointKeepsTheEpochsOfALaterFlush(t *testing.T) {
	e := newPointEnv(t)
	p := e.syncActive()
	e.append(spec{})
	e.append(spec{leader: 1})
	check(t, e.log.Flush(-1))
	e.append(spec{leader: 1})
	e.append(spec{leader: 2})
	check(t, e.log.storePoint(p))
	if got := e.content(testDir + "/" + checkpoint.LeaderEpochFile); !strings.Contains(string(got), "\n1 3\n") {
		t.Errorf("the file holds %q", got)
	}
}

func TestFailedSyncOfThePointsDirectoryFailsLaterFlushes(t *testing.T) {
	e := newPointEnv(t)
	e.faults.Set(errfs.Rule{Op: errfs.SyncDir, Count: 1, Err: syscall.EIO})
	if err := e.log.syncNames(); err == nil || e.log.Flush(-1) == nil {
		t.Errorf("a flush succeeds after %v", err)
	}
}

func TestFailedWritebackCountsAlthoughTheLogHasChanged(t *testing.T) {
	e := newPointEnv(t)
	s, repairs := e.log.view.Load().active(), e.log.health.Repairs()
	if e.log.backgroundError(s, repairs, syscall.EIO) == nil {
		t.Error("an error of an unchanged log is dropped")
	}
	check(t, e.log.Roll())
	if e.log.backgroundError(s, repairs, segment.ErrWriteback) == nil {
		t.Error("a failed writeback is dropped")
	}
}

func TestWithdrawnPointIsDurablyGone(t *testing.T) {
	for from, kept := range map[int64]bool{1: false, 2: true} {
		e := newPointEnv(t)
		e.raisePoint()
		check(t, e.log.flusher.withdrawResumePoint(from))
		if known := e.log.flusher.resumeMark.Load() != nil; known != kept || e.cutPower().hasResumePoint() != kept {
			t.Errorf("before a removal from offset %d: the log knows the point: %t", from, known)
		}
	}
}

func TestPointGoesBeforeItsRecords(t *testing.T) {
	for name, remove := range map[string]func(pointEnv) error{
		"a restart at a later offset": func(e pointEnv) error { return e.log.RestartAt(10) },
		"recovery sets them aside": func(e pointEnv) error {
			ld := loader{l: e.log, o: new(e.options())}
			return ld.setAside(e.log.view.Load().segments)
		},
		"a truncation after a failed write of the point": func(e pointEnv) error {
			e.append(spec{})
			e.faults.Set(errfs.Rule{Op: errfs.Write, Path: ResumePointFile, Short: 1 << 10, Err: syscall.EIO})
			check(t, e.log.storePoint(e.syncActive()))
			_, err := e.log.Truncate(2)
			return err
		},
	} {
		e := newPointEnv(t)
		e.raisePoint()
		check(t, remove(e))
		if e.hasResumePoint() {
			t.Errorf("%s: the point is kept", name)
		}
	}
}

func TestProducersSkipOnlyToAPointOnTheirWay(t *testing.T) {
	for name, c := range map[string]struct {
		from, end, want int64
		change          func(*Log)
	}{
		"on the way":          {0, 2, 2, func(*Log) {}},
		"already passed":      {3, 4, 3, func(*Log) {}},
		"beyond the end":      {0, 1, 0, func(*Log) {}},
		"an incomplete state": {0, 2, 0, func(l *Log) { l.producers.baseLost.Store(true) }},
		"another file":        {0, 1, 0, func(l *Log) { l.flusher.resumeMark.Store(&segment.Mark{Next: 1}) }},
	} {
		e := newPointEnv(t)
		e.raisePoint()
		c.change(e.log)
		ps := &e.log.producers
		got, err := ps.skipToPointLocked(c.from, c.end)
		if err != nil || got != c.want || (ps.snapshots.loaded == 2) != (c.want == 2) {
			t.Errorf("%s: reached %d, loaded at %d, %v", name, got, ps.snapshots.loaded, err)
		}
	}
}

func TestMarkMatchesOnlyItsOwnSegment(t *testing.T) {
	e := newEnvWithPoint(t)
	s := e.log.view.Load().active()
	raw := e.content(firstFile(segment.ExtLog))
	for name, change := range map[string]func(*segment.Mark){
		"nothing":              func(*segment.Mark) {},
		"the next offset":      func(m *segment.Mark) { m.Next++ },
		"the last batch":       func(m *segment.Mark) { m.LastChecksum++ },
		"an offset entry":      func(m *segment.Mark) { m.Offsets.Value++ },
		"a time entry":         func(m *segment.Mark) { m.Times.Key++ },
		"more aborted entries": func(m *segment.Mark) { m.AbortedBytes *= 2 },
		"other aborted ones":   func(m *segment.Mark) { m.AbortedChecksum++ },
		"the position": func(m *segment.Mark) {
			m.LastChecksum = crc32.ChecksumIEEE(raw[m.LastPos:m.Pos])
			m.Pos++
		},
	} {
		mark := *e.log.flusher.resumeMark.Load()
		change(&mark)
		if matches, err := s.Matches(mark); err != nil || matches != (name == "nothing") {
			t.Errorf("with a change to %s: %t, %v", name, matches, err)
		}
	}
}

func TestNoPointDescribesAnIndexThatReadsBypass(t *testing.T) {
	e := newEnvWithPoint(t)
	e.reopen(true)
	e.flipBit(firstFile(segment.ExtIndex), 8*(8*50+7))
	for offset := range e.log.LogEnd() {
		_, err := e.fetch(offset)
		check(t, err)
	}
	if p := e.syncActive(); p != nil {
		t.Errorf("got %+v", p.Mark)
	}
}

func TestRecoveryThatCannotStartAtThePointRemovesIt(t *testing.T) {
	for name, prepare := range map[string]func(*env){
		"an index is rebuilt after a clean stop": func(e *env) {
			check(t, e.log.Close())
			e.checkpoint()
			e.clean = true
			index := firstFile(segment.ExtIndex)
			check(t, vfs.WriteFileAtomic(e.fs, index, append(e.content(index), 0)))
		},
		"damage hides earlier producers": func(e *env) {
			check(t, e.log.Roll())
			check(t, e.log.Flush(-1))
			e.append(spec{})
			check(t, e.log.storePoint(e.syncActive()))
			e.checkpoint()
			e.log.Abandon()
			check(t, e.fs.Remove(snapshotPath(testDir, 102, "")))
			e.flipBit(firstFile(segment.ExtLog), 8*5000)
		},
	} {
		e := newEnvWithPoint(t)
		prepare(e)
		e.open()
		if e.log.SkippedBytes() > 0 || e.hasResumePoint() {
			t.Errorf("%s: skipped %d bytes; the point is kept: %t", name, e.log.SkippedBytes(), e.hasResumePoint())
		}
	}
}

// A hole within a segment shows that compaction may have left the gap after it.
func TestRecoverySeesHolesAndDamageBelowThePoint(t *testing.T) {
	appendAt := func(e pointEnv, offset int64) {
		_, err := e.log.Append(build(spec{at: offset}), Append{Origin: producer.OriginReplication})
		check(t, err)
	}
	for _, isDamaged := range []bool{false, true} {
		e := newPointEnv(t)
		appendAt(e, 5)
		appendAt(e, 6)
		e.raisePoint()
		e.log.draft.logEnd = 16
		check(t, e.log.Roll())
		appendAt(e, 16)
		if isDamaged {
			e.flipBit(firstFile(segment.ExtLog), 8*(len(build(spec{}))+8)+7) // the sign of the second batch's length
		}
		e.reopen(false)
		if kept := e.log.LogEnd() == 17; !kept && !isDamaged || e.log.Health().HasSuspects() != isDamaged {
			t.Errorf("damaged %t: it ends at %d; suspects %v", isDamaged, e.log.LogEnd(), e.log.Health().TakeSuspects())
		}
	}
}

// No index entry follows these batches, so the search for the log end would begin before the damage.
func TestDamagedLengthJustBelowThePointDoesNotShortenTheLog(t *testing.T) {
	healthy := newPointEnv(t)
	healthy.append(spec{})
	for _, bit := range []int{0, 7, 8 * 3} { // too long, negative, and wrong by one
		e := newPointEnv(t)
		e.append(spec{})
		e.raisePoint()
		e.flipBit(firstFile(segment.ExtLog), 8*(len(build(spec{}))+8)+bit)
		e.log.Abandon()
		o := e.options()
		o.Evidence.HadCleanShutdown = false
		var err error
		e.log, err = openLocal(o)
		check(t, err)
		if end := e.log.LogEnd(); end != 3 {
			t.Fatalf("bit %d: the log ends at %d, but keeps %d bytes", bit, end, e.log.Size())
		}
		if _, err := e.fetch(1); !errors.As(err, new(*CorruptError)) {
			t.Fatalf("bit %d: a read of the damaged batch returns %v", bit, err)
		}
		e.repairFrom(healthy.env)
		if got := e.offsets(); !slices.Equal(got, healthy.offsets()) {
			t.Errorf("bit %d: offsets %v", bit, got)
		}
	}
}

// The epoch file forgets deleted records. If recovery reads them again, it rebuilds all epochs from there on.
func TestRecoveryThatRebuildsEpochsSkipsNoBatch(t *testing.T) {
	e := newPointEnv(t)
	check(t, e.log.Roll())
	e.append(spec{leader: 1})
	last := e.append(spec{leader: 2}).LastOffset
	e.log.SetHighWatermark(e.log.LogEnd())
	_, err := e.log.SetLogStart(e.log.LogEnd())
	check(t, err)
	check(t, e.log.Flush(-1))
	e.append(spec{leader: 2})
	e.raisePoint()
	e.start = e.log.LogStart() // the checkpoint of recovery points is older
	after := e.cutPower()
	after.open()
	if epoch, _ := after.log.EpochAt(last + 1); epoch != 2 {
		t.Errorf("the last record has epoch %d; the epochs are %v", epoch, after.log.Epochs())
	}
}
