package storage

import (
	"crypto/rand"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// journaledEnv is a log that flushes every record, in a directory with a journal.
type journaledEnv struct {
	*env
	disk     *memfs.FS
	faults   *errfs.FS
	journal  *journal.Journal
	ownSyncs atomic.Int64 // of the log's segments
}

func newJournaledEnv(t *testing.T, change func(*Options)) *journaledEnv {
	e := &journaledEnv{env: newEnv(t, func(c *config.Topic) { c.FlushMessages = 1 })}
	e.log.Abandon()
	check(t, e.fs.RemoveAll(testDir))
	e.boot(e.fs.(*memfs.FS), func(o *Options) {
		o.TopicID, o.Evidence.HadCleanShutdown = uuid.UUID{1}, true
		if change != nil {
			change(o)
		}
	})
	return e
}

func (e *journaledEnv) boot(disk *memfs.FS, change func(*Options)) {
	e.t.Helper()
	e.disk, e.faults = disk, errfs.Wrap(disk)
	e.faults.Intercept = func(op errfs.Op, name string) error {
		if op == errfs.Sync && strings.HasSuffix(name, segment.ExtLog) {
			e.ownSyncs.Add(1)
		}
		return nil
	}
	e.fs = e.faults
	o := e.options()
	j, synced, err := journal.Open(journal.Options{
		FS: e.fs, Dir: "/data", MetadataLog: "/data/metadata", Clock: e.clock, Rand: rand.Reader, Logger: o.Logger,
		Incomplete: func() error { return nil }, StoreRecoveryPoints: func() error { return nil },
	})
	check(e.t, err)
	e.t.Cleanup(j.Stop)
	e.journal, o.Journal, o.Evidence.SyncedEnd = j, j, synced["t-0"]
	change(&o)
	e.log, err = openLocal(o)
	check(e.t, err)
}

func (e *journaledEnv) cutPower(change func(*Options)) {
	e.t.Helper()
	e.journal.Stop()
	e.log.Abandon()
	e.boot(e.disk.Crash(nil), change)
}

// wantAfterPowerCut checks that the log then has just the offsets below end.
func (e *journaledEnv) wantAfterPowerCut(end int64) {
	e.t.Helper()
	e.cutPower(func(*Options) {})
	if got := e.offsets(); e.log.LogEnd() != end || int64(len(got)) != end-e.log.LogStart() {
		e.t.Errorf("after a power cut the log has %v, want the offsets below %d", got, end)
	}
}

func (e *journaledEnv) appendUnsynced(s spec) {
	e.t.Helper()
	_, err := e.log.Append(build(s), Append{Assign: true, DeferSync: true})
	check(e.t, err)
}

// offer reports whether a round makes all records durable.
func (e *journaledEnv) offer() bool {
	SyncTogether(e.journal, []*Log{e.log}, journal.FirstTry)
	return !e.log.AwaitsFlush()
}

func (e *journaledEnv) checkpointJournal() error {
	e.clock.Advance(time.Minute)
	return e.journal.Checkpoint(e.t.Context())
}

func TestSmallAppendsAreDurableWithoutASyncOfTheLog(t *testing.T) {
	e := newJournaledEnv(t, nil)
	for range 6 { // more in all than one round takes
		e.append(spec{size: maxJournaledTail / 5})
	}
	e.appendUnsynced(spec{})
	check(t, e.log.Roll())
	e.appendUnsynced(spec{})
	check(t, e.log.Roll())
	check(t, e.log.SyncRecords())
	if e.ownSyncs.Load() > 0 || e.log.CommitLimit() != 8 || e.log.RecoveryPoint() > 0 {
		t.Errorf("%d syncs, commit limit %d, recovery point %d", e.ownSyncs.Load(), e.log.CommitLimit(),
			e.log.RecoveryPoint())
	}
	e.faults.Set(errfs.Rule{Before: func() { t.Error("durable records are synced again") }})
	check(t, errors.Join(e.log.SyncRecords(), e.log.SyncApart(8)))
	e.faults.Set()
	e.wantAfterPowerCut(8)
	if e.log.AwaitsFlush() || e.log.TopicID() != (uuid.UUID{1}) {
		t.Errorf("the replayed log has the commit limit %d and the id %v", e.log.CommitLimit(), e.log.TopicID())
	}
	e.appendUnsynced(spec{})
	if !e.offer() {
		t.Error("a replayed log stays out of the journal")
	}
}

func TestLargeAppendsAmongSmallOnesAreWrittenOnce(t *testing.T) {
	e := newJournaledEnv(t, nil)
	for range 10 {
		e.append(spec{})
		e.append(spec{size: 130_000})
	}
	e.append(spec{})
	file, err := vfs.ReadFile(e.disk, "/data/"+journal.FilePrefix+"0")
	check(t, err)
	if e.ownSyncs.Load() != 10 || len(file) > 130_000 {
		t.Errorf("the log was synced %d times, and the journal has %d bytes", e.ownSyncs.Load(), len(file))
	}
	e.wantAfterPowerCut(21)
}

func TestRoundVouchesOnlyForWhatIsSyncedOrCopied(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.appendUnsynced(spec{})
	check(t, e.log.SyncApart(1)) // the next round notes this
	e.appendUnsynced(spec{size: tooLargeToKeep})
	e.faults.Set(errfs.Rule{Op: errfs.Read, Path: "*.log", Count: 1, Before: func() { e.appendUnsynced(spec{}) }})
	e.offer()
	if e.log.CommitLimit() != 2 || e.log.LogEnd() != 3 {
		t.Errorf("the commit limit is %d of %d", e.log.CommitLimit(), e.log.LogEnd())
	}
	e.journal.NoteSynced((*journaledLog)(e.log))
	e.journal.Sync(nil)
	e.cutPower(func(o *Options) {
		if o.Evidence.SyncedEnd != 2 {
			t.Errorf("the journal knows the log up to %d", o.Evidence.SyncedEnd)
		}
	})
}

func TestRoundQueuesTheLogForItsChores(t *testing.T) {
	e, changes := newJournaledEnv(t, nil), NewChanges(Upkeep)
	changes.Add(e.log)
	e.appendUnsynced(spec{})
	changes.Take()
	if !e.offer() || !changes.Has(e.log) {
		t.Error("the commit limit has not risen, or no chore hears of it")
	}
}

func TestBulkIsWrittenOnce(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.append(spec{size: maxJournaledTail})
	e.append(spec{})
	if e.ownSyncs.Load() != 1 {
		t.Errorf("a large and a small append have caused %d syncs of the log", e.ownSyncs.Load())
	}
	e.appendUnsynced(spec{size: 2 * maxJournaledTail})
	if e.log.ChooseJournal() != nil || e.offer() {
		t.Error("the journal takes a large tail")
	}
	check(t, e.log.SyncRecords())
	e.wantAfterPowerCut(3)
}

func TestJournalDeclinesWhatAReplayCouldNotRestore(t *testing.T) {
	for name, c := range map[string]struct {
		option func(*Options)
		change func(*journaledEnv)
	}{
		"no topic id":     {option: func(o *Options) { o.TopicID = uuid.Zero }},
		"another journal": {option: func(o *Options) { o.Journal = nil }},
		"a move's copy":   {option: func(o *Options) { o.Dir += ".0123456789abcdef0123456789abcdef-future" }},
		"given up":        {change: func(e *journaledEnv) { e.log.Abandon() }},
		"segment removed": {change: func(e *journaledEnv) { check(e.t, e.disk.Remove(firstFile(segment.ExtLog))) }},
		"damaged in memory": {change: func(e *journaledEnv) {
			e.appendUnsynced(spec{size: tooLargeToKeep})
			e.flipBit(firstFile(segment.ExtLog), 8*len(build(spec{}))-1)
		}},
		"unreadable": {change: func(e *journaledEnv) {
			check(e.t, e.log.Roll())
			e.appendUnsynced(spec{})
			e.faults.Set(errfs.Rule{Op: errfs.Read, Path: firstFile(segment.ExtLog), Err: syscall.EIO})
		}},
	} {
		e := newJournaledEnv(t, c.option)
		e.appendUnsynced(spec{})
		if c.change != nil {
			c.change(e)
		}
		for round := range 2 {
			if e.offer() {
				t.Errorf("%s: the records count as durable after round %d", name, round)
			}
		}
	}
}

func TestJournalNoticesARemovedSegmentWithinASecond(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.append(spec{})
	check(t, e.disk.Remove(firstFile(segment.ExtLog)))
	e.clock.Advance(time.Second)
	e.appendUnsynced(spec{})
	if e.offer() {
		t.Error("the record counts as durable")
	}
}

func TestJournalRestoresTheFolderOrTheIDThatALogHasNotSynced(t *testing.T) {
	for name, prepare := range map[string]func(*journaledEnv){
		"folder": func(e *journaledEnv) { check(t, e.log.identity.install(e.log.identity.save)) },
		"id": func(e *journaledEnv) {
			check(t, e.disk.SyncDir("/data"))
			e.log.identity.markSynced(uuid.Zero, true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := newJournaledEnv(t, nil)
			check(t, errors.Join(e.disk.Rename(testDir, "/t-0"), e.journal.Create(), e.disk.SyncDir("/")))
			check(t, e.disk.Rename("/t-0", testDir)) // so that the journal's creation has not synced the name
			prepare(e)
			e.append(spec{})
			e.wantAfterPowerCut(1)
		})
	}
}

func TestLogAcknowledgesNothingAfterItsJournalHasEnded(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.append(spec{})
	e.faults.Set(errfs.Rule{Op: errfs.Sync, Path: journal.FilePrefix + "*", Err: syscall.EIO})
	if _, err := e.tryAppend(spec{}); !DiskFailed(err) || e.log.CommitLimit() != 1 {
		t.Errorf("a failed journal: %v, commit limit %d", err, e.log.CommitLimit())
	}
	check(t, e.log.SyncApart(1))

	e = newJournaledEnv(t, nil)
	e.journal.Stop()
	if _, err := e.tryAppend(spec{}); !errors.Is(err, ErrClosed) || DiskFailed(err) {
		t.Errorf("a stopped journal: %v", err)
	}
}

func TestReplayDoesNotUndoATruncation(t *testing.T) {
	for name, c := range map[string]struct {
		cut func(*Log) error
		end int64
	}{
		"the last record": {func(l *Log) error { return l.DropFrom(2) }, 2},
		"a segment":       {func(l *Log) error { return l.DropFrom(1) }, 1},
		"all":             {func(l *Log) error { return l.RestartAt(0) }, 0},
		"all, at the end": {func(l *Log) error { return l.RestartAt(3) }, 3},
	} {
		for _, appends := range []int64{0, 1} {
			t.Run(name, func(t *testing.T) {
				e := newJournaledEnv(t, nil)
				e.append(spec{})
				e.append(spec{})
				check(t, e.log.Roll())
				e.append(spec{})
				check(t, c.cut(e.log))
				for range appends {
					e.appendUnsynced(spec{size: 50})
					if !e.log.AwaitsFlush() || !e.offer() {
						t.Error("the next record is not journaled")
					}
				}
				start := e.log.LocalStart()
				e.wantAfterPowerCut(c.end + appends)
				if e.log.LocalStart() != start {
					t.Errorf("the log starts at %d, want %d", e.log.LocalStart(), start)
				}
			})
		}
	}
}

// A replay would take the removed records for lost ones, and no log of the directory would count as complete.
func TestPowerCutInARestartLeavesNoCopyOfARemovedSegment(t *testing.T) {
	for _, at := range []int64{0, 2, 10} {
		e := newJournaledEnv(t, nil)
		e.append(spec{})
		e.append(spec{})
		var cut *memfs.FS
		e.faults.Set(errfs.Rule{Op: errfs.Create, Path: "*.log", Before: func() {
			check(t, e.disk.SyncDir(testDir)) // the file system may store the removal at any time
			cut = e.disk.Crash(nil)
		}})
		check(t, e.log.RestartAt(at))
		e.log.Abandon()
		e.boot(cut, func(o *Options) {
			if o.Evidence.SyncedEnd > 0 {
				t.Errorf("restart at %d: the journal knows the log up to %d", at, o.Evidence.SyncedEnd)
			}
		})
		if got := e.offsets(); len(got) > 0 {
			t.Errorf("restart at %d: the replay has brought back %v", at, got)
		}
	}
}

func TestTruncationDoesNotRaiseTheCommitLimit(t *testing.T) {
	e := newJournaledEnv(t, nil)
	for range 3 {
		e.appendUnsynced(spec{})
		check(t, e.log.Roll())
	}
	check(t, e.log.DropFrom(2))
	if e.log.CommitLimit() != 0 {
		t.Errorf("the commit limit is %d, although the first segment is not synced", e.log.CommitLimit())
	}
}

func TestLogThatStartsAboveItsDurableEndSyncsItself(t *testing.T) {
	e := newJournaledEnv(t, nil)
	check(t, e.log.RestartAt(100))
	if e.log.AwaitsFlush() {
		t.Error("an empty log awaits a flush")
	}
	e.appendUnsynced(spec{})
	if e.offer() {
		t.Error("the journal takes a copy that does not begin where the log is durable")
	}
}

// A successor of the same name would inherit the synced end.
func TestLogThatWasGivenUpLeavesNoNoteAndNoOpenFile(t *testing.T) {
	e, isClosed := newJournaledEnv(t, nil), false
	e.append(spec{})
	e.faults.Set(errfs.Rule{Op: errfs.Close, Path: "*.log", Before: func() { isClosed = true }})
	e.log.Abandon()
	if _, _, hasNote := (*journaledLog)(e.log).FindSynced(); hasNote || !isClosed {
		t.Errorf("a note: %t; the segment is closed: %t", hasNote, isClosed)
	}
}

func TestTruncationThatCannotLeaveTheJournalChangesNothing(t *testing.T) {
	for name, fault := range map[string]errfs.Rule{
		"the void":  {Op: errfs.Write, Path: journal.FilePrefix + "*", Err: syscall.ENOSPC},
		"the flush": {Op: errfs.Create, Path: "partition.metadata*", Err: syscall.ENOSPC},
	} {
		e := newJournaledEnv(t, nil)
		e.append(spec{})
		e.append(spec{})
		e.faults.Set(fault)
		check(t, e.log.DropFrom(2)) // which removes nothing
		if err := e.log.DropFrom(1); !Transient(err) || e.log.LogEnd() != 2 {
			t.Errorf("%s: %v, log end %d", name, err, e.log.LogEnd())
		}
		e.faults.Set()
		e.append(spec{})
		e.wantAfterPowerCut(3)
	}
}

// The round would copy what is about to be cut, or wait for the truncation's lock.
func TestRoundLeavesALogAloneDuringItsTruncation(t *testing.T) {
	for _, hasEntered := range []bool{false, true} {
		e := newJournaledEnv(t, nil)
		e.appendUnsynced(spec{})
		if hasEntered {
			e.offer()
		}
		e.appendUnsynced(spec{})
		rounds := 0
		e.faults.Set(errfs.Rule{Op: errfs.Truncate, Path: "*.log", Before: func() {
			rounds++
			e.journal.NoteSynced((*journaledLog)(e.log))
			e.journal.Sync([]journal.Log{(*journaledLog)(e.log)})
		}})
		check(t, e.log.DropFrom(1))
		e.faults.Set()
		e.cutPower(func(o *Options) {
			if rounds == 0 || o.Evidence.SyncedEnd > 1 {
				t.Errorf("after %d rounds, the journal knows the log up to %d", rounds, o.Evidence.SyncedEnd)
			}
		})
	}
}

// compactJournaled replaces two segments by one, and returns the log that a power cut then leaves.
func compactJournaled(t *testing.T, refusal error) *journaledEnv {
	e := newJournaledEnv(t, nil)
	for range 3 {
		e.append(spec{})
		check(t, e.log.Roll())
	}
	check(t, e.log.Flush(-1))
	e.checkpoint()
	e.append(spec{})
	e.log.SetHighWatermark(4)
	c, err := e.log.BeginCompaction()
	check(t, err)
	with, err := c.Create(0)
	check(t, err)
	_, err = with.Append(build(spec{at: 1}), 1)
	check(t, err)
	e.faults.Set(errfs.Rule{Op: errfs.Write, Path: journal.FilePrefix + "*", Err: refusal})
	if err := c.Replace(c.Segments()[:2], with, start.UnixMilli()); !errors.Is(err, refusal) {
		t.Errorf("the void returns %v, and the replacement %v", refusal, err)
	}
	e.cutPower(func(*Options) {})
	return e
}

func TestCompactionThatCannotLeaveTheJournalChangesNothing(t *testing.T) {
	if got := compactJournaled(t, syscall.ENOSPC).offsets(); !slices.Equal(got, []int64{0, 1, 2, 3}) {
		t.Errorf("the log has %v", got)
	}
}

func TestReplayDoesNotUndoACompaction(t *testing.T) {
	e := compactJournaled(t, nil)
	if got := e.offsets(); !slices.Equal(got, []int64{1, 2, 3}) || len(e.log.ClosedSegments()) != 2 {
		t.Errorf("the log has %v, in the closed segments %v", got, e.log.ClosedSegments())
	}
}

func TestLeavingTheJournalSyncsWhatOnlyItHolds(t *testing.T) {
	for _, below := range []int64{1, 2, math.MaxInt64} {
		e := newJournaledEnv(t, nil)
		e.append(spec{})
		check(t, errors.Join(e.log.Roll(), e.log.Flush(-1)))
		e.append(spec{})
		e.log.flushMu.Lock()
		check(t, e.log.syncAndVoidHeld(below))
		e.log.flushMu.Unlock()
		e.wantAfterPowerCut(2)
	}
}

func TestCheckpointFlushesTheWholeLogAndClosesItAgain(t *testing.T) {
	for name, sync := range map[string]func(*journaledEnv){
		"journaled":     func(e *journaledEnv) { e.offer() },
		"synced itself": func(e *journaledEnv) { check(t, e.log.SyncApart(1)) },
		"replayed": func(e *journaledEnv) {
			e.offer()
			e.wantAfterPowerCut(1)
		},
		"flushed for a full file": func(e *journaledEnv) {
			check(t, e.log.SyncApart(1))
			check(t, errors.Join(e.journal.Create(), e.journal.Void((*journaledLog)(e.log), 1)))
			check(t, (*journaledLog)(e.log).Flush(1, false))
			if e.log.RecoveryPoint() > 0 {
				t.Error("more than the records were synced")
			}
		},
		"refused once": func(e *journaledEnv) {
			e.offer()
			e.faults.Set(errfs.Rule{Op: errfs.Create, Path: "leader-epoch-checkpoint*", Err: syscall.EMFILE})
			check(t, e.checkpointJournal())
			e.faults.Set()
		},
	} {
		e := newJournaledEnv(t, nil)
		e.appendUnsynced(spec{})
		sync(e)
		check(t, errors.Join(e.log.Local().CloseIdle(), e.journal.Create(), e.checkpointJournal()))
		if e.log.RecoveryPoint() != 1 || e.log.Local().OpenFiles() > 0 {
			t.Errorf("%s: recovery point %d, %d open files", name, e.log.RecoveryPoint(), e.log.Local().OpenFiles())
		}
		check(t, e.checkpointJournal()) // releases the note of that flush
		e.faults.Set(errfs.Rule{Op: errfs.Write, Before: func() { t.Errorf("%s: an idle log causes writes", name) }})
		check(t, e.checkpointJournal())
		e.wantAfterPowerCut(1)
	}
}

func TestFlushForACheckpointSaysWhetherTheCopiesMayGo(t *testing.T) {
	const idFile, epochFile = "partition.metadata*", "leader-epoch-checkpoint*"
	for name, c := range map[string]struct {
		fault        errfs.Rule
		want         error
		wantReported bool
	}{
		"failed records":      {errfs.Rule{Op: errfs.Sync, Path: "*.log", Err: syscall.EIO}, syscall.EIO, true},
		"failed epochs":       {errfs.Rule{Op: errfs.Sync, Path: epochFile, Err: syscall.EIO}, syscall.EIO, true},
		"no space for the id": {errfs.Rule{Op: errfs.Create, Path: idFile, Err: syscall.ENOSPC}, syscall.ENOSPC, false},
		"no space for epochs": {errfs.Rule{Op: errfs.Create, Path: epochFile, Err: syscall.ENOSPC}, nil, false},
		"given up":            {want: journal.ErrGivenUp},
	} {
		e, isReported := newJournaledEnv(t, nil), false
		NewWriteBehind(WriteBehindOptions{Clock: e.clock, Report: func(*Log, error) { isReported = true }}).Watch(e.log)
		e.append(spec{})
		e.faults.Set(c.fault)
		if c.fault.Err == nil {
			e.log.Abandon()
		}
		err := (*journaledLog)(e.log).Flush(1, true)
		if !errors.Is(err, c.want) || isReported != c.wantReported {
			t.Errorf("%s: %v; reported: %t", name, err, isReported)
		}
	}
}

func TestStartTrustsASyncedEndOnlyAsFarAsTheLogReaches(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.append(spec{})
	e.cutPower(func(o *Options) { o.Evidence.SyncedEnd = 5 })
	e.append(spec{})
	e.wantAfterPowerCut(2)
}

func TestOpeningALogKeepsTheJournalsToken(t *testing.T) {
	e := newEnv(t, nil)
	for _, name := range []string{"04611686018427387904.snapshot.deleted", "00000000000000000001.snapshot.deleted"} {
		path := filepath.Join(testDir, name)
		check(t, vfs.WriteFileAtomic(e.fs, path, nil))
		e.reopen(false)
		if isKept, err := vfs.Exists(e.fs, path); err != nil || isKept != journal.IsToken(name) {
			t.Errorf("%s is kept: %t (%v)", name, isKept, err)
		}
	}
}

func TestLogOfAKilledProcessSyncsItselfBeforeItIsJournaled(t *testing.T) {
	for _, isClean := range []bool{false, true} {
		e := newEnv(t, nil)
		e.append(spec{})
		e.reopen(isClean)
		e.log.journal.mayHaveCopies.Store(true) // in place of a topic id
		isJournaled := func() bool {
			e.append(spec{})
			return (*journaledLog)(e.log).ReadTail(new(journal.Tail))
		}
		if isJournaled() != isClean {
			t.Errorf("after a stop that was clean (%t), the journal does the opposite of what it should", isClean)
		}
		check(t, e.log.SyncApart(e.log.LogEnd()))
		if !isJournaled() {
			t.Error("a log that has synced its files stays out of the journal")
		}
	}
}

// The kernel may have written the bytes, and a replay would not put later records in their place.
func TestBytesThatALogHasTakenBackStayGone(t *testing.T) {
	for name, takeBack := range map[string]func(*journaledEnv){
		"a torn end": func(e *journaledEnv) {
			e.damage(func(b []byte) []byte { return append(b, "torn"...) })
			check(t, e.disk.SyncVolume("/"))
			e.reopen(false)
		},
		"a failed write": func(e *journaledEnv) {
			e.faults.Set(errfs.Rule{Op: errfs.Write, Path: "*.log", Short: 10, Err: syscall.ENOSPC},
				errfs.Rule{Op: errfs.Truncate, Before: func() { check(t, e.disk.SyncVolume("/")) }})
			if _, err := e.tryAppend(spec{}); !Transient(err) {
				t.Errorf("the append returns %v", err)
			}
		},
		"a marker without its index entry": func(e *journaledEnv) {
			e.faults.Set(errfs.Rule{
				Op: errfs.Write, Path: "*" + segment.ExtTxnIndex, Count: 1, Err: syscall.ENOSPC,
				Before: func() { check(t, e.disk.SyncVolume("/")) },
			})
			abort := Append{Assign: true, Origin: producer.OriginReplication}
			if _, err := e.log.Append(marker(1, 0, true, 0), abort); !Transient(err) {
				t.Errorf("the append returns %v", err)
			}
		},
	} {
		e, first := newJournaledEnv(t, nil), build(spec{id: 1, txn: true})
		_, err := e.log.Append(first, Append{Assign: true, Origin: producer.OriginReplication})
		check(t, err)
		takeBack(e)
		e.fs = e.disk.Crash(nil)
		if got := len(e.content(firstFile(segment.ExtLog))); got != len(first) {
			t.Errorf("%s: a power cut leaves %d bytes, want %d", name, got, len(first))
		}
	}
}

func TestTickSyncsRecordsThatNobodyHasSynced(t *testing.T) {
	for _, interval := range []int64{1, math.MaxInt64} {
		e := newJournaledEnv(t, nil)
		e.cfg.FlushMessages = interval
		e.appendUnsynced(spec{})
		check(t, e.log.Tick(start))
		if isDurable := e.log.flusher.durableEnd() == 1; isDurable != (interval == 1) {
			t.Errorf("with flush.messages=%d, the record is durable: %t", interval, isDurable)
		}
		e.appendUnsynced(spec{})
		e.log.Abandon()
		check(t, e.log.Tick(start))
	}
}

func TestLogThatRecoveryHasCutVoidsTheCopiesBeyondItsEnd(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.appendUnsynced(spec{})
	check(t, e.log.SyncApart(1))
	e.append(spec{})
	check(t, e.disk.FlipBit(segment.Path(e.log.Dir(), 0, segment.ExtLog, ""), 30, 0))
	e.cutPower(func(*Options) {})
	if end := e.log.LogEnd(); end != 0 {
		t.Fatalf("the damaged log ends at %d", end)
	}
	e.appendUnsynced(spec{})
	check(t, e.log.SyncApart(1))
	e.wantAfterPowerCut(1)
}

func TestReplayedRecordsAreDurableAtOnceAndFlushedByACheckpoint(t *testing.T) {
	e := newJournaledEnv(t, nil)
	e.append(spec{})
	e.ownSyncs.Store(0)
	e.cutPower(func(*Options) {})
	if e.log.AwaitsFlush() || e.log.AwaitsRewrite() || e.ownSyncs.Load() > 0 {
		t.Errorf("the start has left work for the log, or has synced it %d times", e.ownSyncs.Load())
	}
	check(t, e.disk.FailWriteback(segment.Path(e.log.Dir(), 0, segment.ExtLog, "")))
	check(t, e.checkpointJournal())
	e.wantAfterPowerCut(1)
}
