package storage

import (
	"cmp"
	"errors"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/invariant"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// never is a time that Tick does not reach.
const never = math.MaxInt64

// flushScope says how much a flush covers.
type flushScope uint8

const (
	// upToOffset syncs all kinds of files, as far as the requested offset.
	upToOffset flushScope = iota
	// wholeLog syncs all kinds of files up to the log end, so that the callers who wait have nothing left to do.
	wholeLog
	// allRecords syncs the records up to the log end, but nothing that recovery can rebuild from them.
	allRecords
)

// FlushesEveryRecord reports whether each record is synced before it is acknowledged.
func (l *Log) FlushesEveryRecord() bool { return l.cfg.Load().FlushMessages == 1 }

// CommitLimit returns the offset from which this replica must not confirm records. In a log that syncs every record,
// that is the first offset that a power cut could take. Any other log has no limit, and returns math.MaxInt64.
func (l *Log) CommitLimit() int64 {
	if !l.FlushesEveryRecord() {
		return math.MaxInt64
	}
	return max(l.flusher.durableEnd(), l.LocalStart())
}

// AwaitsFlush reports whether there are records beyond CommitLimit. Usually their sync is under way. They can also be
// left over from a killed process, a failed sync, or a time when the topic had no syncs.
func (l *Log) AwaitsFlush() bool { return l.CommitLimit() < l.LogEnd() }

// Flush makes everything below upTo survive a power cut, and raises the
// recovery point; upTo < 0 or above the log end means the log end. Many callers
// at once share one fsync.
func (l *Log) Flush(upTo int64) error {
	if end := l.LogEnd(); upTo < 0 || upTo > end {
		upTo = end
	}
	return l.flusher.flush(upTo, upToOffset)
}

// flusher syncs a log's own files. It owns the offsets that say how much is durable, which docs/internals/durability.md
// draws, and the list of the files that are not synced yet.
//
// Invariant: recovery <= reached(allRecords) <= durableEnd() <= logEnd. The first two hold by definition, and
// Log.assertOrder checks the last.
type flusher struct {
	*shared
	epochs   *leaderEpochs
	identity *identity

	// Written under flushMu.
	recovery    atomic.Int64 // below it, all files are synced
	syncedEnd   atomic.Int64 // below it, the records are synced in their segments; may lag behind recovery
	lastFlushMs atomic.Int64
	syncErr     error // the first failed fsync, which every later flush returns
	// keptSnapshot is the offset of a snapshot that must be written again before its sync, or 0; see unsynced.go.
	keptSnapshot int64
	// resumeMark is the position of the stored resume point, or nil if there is none. The log end never falls below its
	// Next; see assertPointWithin.
	resumeMark atomic.Pointer[segment.Mark]

	// journaledEnd is the end of the records that the journal has synced. Rounds raise it. A truncation lowers it,
	// while journalState.isTruncating keeps the rounds away.
	journaledEnd atomic.Int64
	// noteSynced tells the journal that syncedEnd has risen.
	noteSynced func()

	// Guarded by mu. Other parts add to them when they write a snapshot, or create or rename a file.
	unsyncedSnapshots []int64
	unsyncedNames     bool
}

// reached returns the offset below which a flush has nothing to do.
func (fl *flusher) reached(scope flushScope) int64 {
	if scope == allRecords {
		return max(fl.recovery.Load(), fl.syncedEnd.Load())
	}
	return fl.recovery.Load()
}

// durableEnd returns the offset below which the records survive a power cut, in their own files or in the journal.
func (fl *flusher) durableEnd() int64 { return max(fl.reached(allRecords), fl.journaledEnd.Load()) }

// flush syncs the files of a scope up to an offset. Only one flush runs at a time, so a caller that has had to wait
// often finds that the flush before has done its work.
func (fl *flusher) flush(upTo int64, scope flushScope) error {
	if fl.reached(scope) >= upTo {
		return nil
	}
	fl.flushMu.Lock()
	defer fl.flushMu.Unlock()
	return fl.flushHeld(upTo, scope)
}

// flushWork is what a flush has to sync, captured under mu.
type flushWork struct {
	dir       string
	end       int64
	segments  []*segment.Segment
	snapshots []int64
	names     bool
	epochs    *epoch.Write // nil if the file is up to date
	topicID   uuid.UUID    // to be written; Zero when it is
	newDir    bool         // the directory's own name is to be synced

	recordsOnly bool // indexes, snapshots and epochs are left out
}

// flushHeld is flush by the holder of flushMu.
func (fl *flusher) flushHeld(upTo int64, scope flushScope) error {
	w, err := fl.capture(upTo, scope)
	if err != nil || w == nil {
		return err
	}
	if err := fl.sync(w); err != nil {
		fl.restore(w)
		if gone := fl.view.Load().gone; gone != nil {
			return gone // the log was closed or deleted meanwhile, which explains the error
		}
		return storageError(w.dir, "flush", err)
	}
	fl.markSynced(w)
	if !w.recordsOnly {
		fl.recovery.Store(w.end) // the log cannot be truncated while flushMu is held
		fl.lastFlushMs.Store(clock.Millis(fl.clock.Now()))
	}
	fl.changed()
	return nil
}

// capture lists what a flush has to sync, or returns nil if there is nothing. It holds mu only for that, so appends go
// on during the sync.
func (fl *flusher) capture(upTo int64, scope flushScope) (*flushWork, error) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	v := fl.view.Load()
	if v.gone != nil {
		return nil, v.gone
	}
	from := fl.recovery.Load()
	if scope != upToOffset {
		upTo = v.logEnd
	}
	upTo = min(upTo, v.logEnd)
	if fl.reached(scope) >= upTo {
		return nil, nil
	}
	w := &flushWork{dir: fl.dir.Path(), end: upTo, names: fl.unsyncedNames}
	first := v.floor(from)
	// A roll exactly at the recovery point has added to the indexes of the segment before that point.
	if before := v.floor(from - 1); v.segments[before].Dirty() {
		first = before
	}
	for _, s := range v.segments[first:] {
		if s.BaseOffset() < upTo {
			w.segments = append(w.segments, s)
		}
	}
	w.topicID, w.newDir = fl.identity.unsyncedLocked()
	fl.unsyncedNames = false
	w.recordsOnly = scope == allRecords
	if !w.recordsOnly {
		w.snapshots, fl.unsyncedSnapshots = fl.unsyncedSnapshots, nil
		w.epochs = fl.epochs.PendingWrite(upTo)
	}
	return w, nil
}

// restore follows a failed flush, and puts what it has not synced back on the list for the next one.
func (fl *flusher) restore(w *flushWork) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	fl.unsyncedSnapshots = append(w.snapshots, fl.unsyncedSnapshots...)
	fl.unsyncedNames = fl.unsyncedNames || w.names
	fl.changed() // syncedEnd may have risen all the same
}

// truncateHeld forgets that the offsets from end on were synced.
func (fl *flusher) truncateHeld(end int64) {
	fl.recovery.Store(min(fl.recovery.Load(), end))
	fl.syncedEnd.Store(min(fl.syncedEnd.Load(), end))
	fl.journaledEnd.Store(min(fl.journaledEnd.Load(), end))
}

// assertPointWithin checks that the resume point is not beyond the log end. New records would take the offsets in
// between, and a recovery would skip them.
func (fl *flusher) assertPointWithin(end int64) {
	mark := fl.resumeMark.Load()
	invariant.Check(mark == nil || mark.Next <= end, "%s: the log ends at %d, below its resume point", fl.name, end)
}

// markSynced notes what sync has made durable.
func (fl *flusher) markSynced(w *flushWork) {
	if w.epochs != nil {
		w.epochs.Done()
	}
	fl.identity.markSynced(w.topicID, w.newDir)
}

// sync does the work of a flush. After one failed fsync it fails forever, because Linux reports a lost write only once,
// and a second fsync would succeed without the bytes.
func (fl *flusher) sync(w *flushWork) error {
	if fl.syncErr != nil {
		return fl.syncErr
	}
	var err error
	if !w.recordsOnly {
		err = fl.syncFiles(w)
	}
	// If a full disk has refused an index or the epochs, the records must become durable all the same. Otherwise a
	// follower would stop fetching, and only by fetching does it learn what it may delete.
	if w.recordsOnly || diskFull(err) && fl.cfg.Load().FlushMessages == 1 {
		err = cmp.Or(fl.syncRecords(w), err)
	}
	if errors.Is(err, segment.ErrWriteback) {
		fl.syncErr = err
	}
	return err
}

// syncRecords syncs what recovery cannot rebuild: the topic id, the records, and the names of their files.
func (fl *flusher) syncRecords(w *flushWork) error {
	if err := fl.identity.sync(w); err != nil {
		return err
	}
	for _, s := range w.segments {
		if err := s.FlushRecords(); err != nil {
			return err
		}
	}
	if w.names {
		if err := fl.fs.SyncDir(w.dir); err != nil {
			return syncError(err)
		}
	}
	fl.syncedEnd.Store(max(fl.syncedEnd.Load(), w.end))
	fl.noteSynced()
	return nil
}

// syncFiles syncs the topic id, the segments with their indexes, the producer snapshots, the directory and the leader
// epochs, in that order.
func (fl *flusher) syncFiles(w *flushWork) error {
	if err := fl.identity.sync(w); err != nil {
		return err
	}
	for _, s := range w.segments {
		if err := s.Flush(); err != nil {
			return err
		}
	}
	if err := fl.rewriteKeptSnapshot(w.dir); err != nil {
		return err
	}
	for _, o := range w.snapshots {
		if err := fl.syncSnapshot(w.dir, o); err != nil {
			return syncError(err)
		}
	}
	// Writing the epochs syncs the directory too, but a failure there may be retried, and this one must not be.
	if w.names {
		if err := fl.fs.SyncDir(w.dir); err != nil {
			return syncError(err)
		}
	}
	if w.epochs != nil {
		return writeEpochs(fl.fs, w.dir, w.epochs.History)
	}
	return nil
}

// syncRest syncs what can change without a new record, and what a flush therefore skips: trimmed indexes, the last
// snapshot, and leader epochs that have no records yet.
func (fl *flusher) syncRest() error {
	w := fl.captureAll()
	err := fl.sync(w)
	if err == nil {
		fl.markSynced(w)
	}
	return storageError(w.dir, "close", err)
}

func (fl *flusher) captureAll() *flushWork {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	v := fl.view.Load()
	w := &flushWork{dir: fl.dir.Path(), end: v.logEnd, names: fl.unsyncedNames, snapshots: fl.unsyncedSnapshots}
	for _, s := range v.segments {
		if s.Dirty() {
			w.segments = append(w.segments, s)
		}
	}
	w.epochs = fl.epochs.PendingWrite(v.logEnd)
	w.topicID, w.newDir = fl.identity.unsyncedLocked()
	return w
}

// syncSnapshot runs without mu, so the file may have been removed since the flush began.
func (fl *flusher) syncSnapshot(dir string, offset int64) error {
	f, err := fl.fs.Open(snapshotPath(dir, offset, ""), os.O_RDWR, 0)
	if err != nil {
		return vfs.IgnoreMissing(err)
	}
	// Unlike a segment, a snapshot needs no check for a write that failed while its file was closed. That would leave a
	// wrong CRC, and recovery would rebuild the state.
	return errors.Join(f.Sync(), f.Close())
}

func writeEpochs(fsys vfs.FS, dir string, entries []epoch.Entry) error {
	return checkpoint.WriteEpochs(fsys, filepath.Join(dir, checkpoint.LeaderEpochFile), entries)
}

// Tick flushes rolled segments and, by flush.ms, the active one. It syncs the records that AwaitsFlush reports, and
// deletes renamed files after file.delete.delay.ms. The owner calls it periodically for as long as NeedsUpkeep says. It
// takes no lock when nothing is due.
func (l *Log) Tick(now time.Time) error {
	nowMs := clock.Millis(now)
	err := l.flusher.flush(l.flushDue(nowMs), upToOffset)
	if err == nil && l.AwaitsFlush() && l.view.Load().gone == nil {
		err = l.syncInTurn()
	}
	if nowMs < l.deleter.dueMs.Load() {
		return err
	}
	return errors.Join(err, l.RunDeletes(now)) // deletions are what a full disk needs
}

// flushDue returns the offset up to which the log has to be flushed at a time.
func (l *Log) flushDue(nowMs int64) int64 {
	v, ms, lastMs := l.view.Load(), l.cfg.Load().FlushMs, l.flusher.lastFlushMs.Load()
	switch {
	case v.gone != nil:
		return 0
	case ms < never-max(lastMs, 0) && nowMs >= lastMs+ms:
		return v.logEnd
	}
	return min(v.active().BaseOffset(), v.logEnd)
}
