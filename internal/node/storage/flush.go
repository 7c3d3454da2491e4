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
	upToOffset flushScope = iota // all files, as far as requested
	wholeLog                     // all files up to the log end, so that the callers in line have nothing left to do
	allRecords                   // like wholeLog, but without what recovery can rebuild
)

// FlushesEveryRecord reports whether each record is synced before it is acknowledged.
func (l *Log) FlushesEveryRecord() bool { return l.cfg.Load().FlushMessages == 1 }

// CommitLimit is the offset from which this replica's records must not count as stored: the first that a power cut can take if
// the log flushes every record, and otherwise math.MaxInt64.
func (l *Log) CommitLimit() int64 {
	if !l.FlushesEveryRecord() {
		return math.MaxInt64
	}
	return max(l.flusher.durableEnd(), l.LocalStart())
}

// AwaitsFlush reports whether there are records beyond CommitLimit. Their sync is under way, or they are left by a killed process,
// a failed flush or an earlier setting.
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

// flusher owns the recovery point, below which everything survives a power cut, and the list of what is not synced yet.
type flusher struct {
	*shared
	epochs   *leaderEpochs
	identity *identity

	// Written under flushMu.
	recovery    atomic.Int64
	syncedEnd   atomic.Int64 // of the records alone; see syncRecords. Invariant: syncedEnd <= logEnd
	lastFlushMs atomic.Int64
	syncErr     error // the first failed fsync, which every later flush returns
	// keptSnapshot is the offset of a snapshot that must be written again before its sync, or 0; see unsynced.go.
	keptSnapshot int64
	// resumeMark is that of the stored resume point, or nil if there is none.
	// Invariant: the log end never falls below its Next; see checkTruncated.
	resumeMark atomic.Pointer[segment.Mark]

	// journaledEnd is written by the journal's rounds, and by a truncation while it keeps them away.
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

// flush waits for its turn, and often finds that the one before has done its work.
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
			return gone // given up meanwhile, its files with it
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
	if before := v.floor(from - 1); v.segments[before].Dirty() { // a roll at the recovery point has completed its indexes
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

// restore gives back what a failed flush has not synced.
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

// checkTruncated asserts that nothing vouches for the records from end on. Others will take their offsets, and would
// otherwise be acknowledged without an fsync, or skipped by a recovery.
func (fl *flusher) checkTruncated(end int64) {
	synced, mark := fl.durableEnd(), fl.resumeMark.Load()
	invariant.Check(synced <= end, "%s: truncated to %d, but counts as synced up to %d", fl.name, end, synced)
	invariant.Check(mark == nil || mark.Next <= end, "%s: truncated to %d, below its resume point", fl.name, end)
}

// markSynced notes what sync has made durable.
func (fl *flusher) markSynced(w *flushWork) {
	if w.epochs != nil {
		w.epochs.Done()
	}
	fl.identity.markSynced(w.topicID, w.newDir)
}

// sync does the work unless an fsync has failed before: callers that waited behind it must fail too.
func (fl *flusher) sync(w *flushWork) error {
	if fl.syncErr != nil {
		return fl.syncErr
	}
	var err error
	if !w.recordsOnly {
		err = fl.syncFiles(w)
	}
	// Replication must go on without room for an index or the epochs, because a follower learns by fetching what it may delete.
	if w.recordsOnly || diskFull(err) && fl.cfg.Load().FlushMessages == 1 {
		err = cmp.Or(fl.syncRecords(w), err)
	}
	if errors.Is(err, segment.ErrWriteback) {
		fl.syncErr = err
	}
	return err
}

// syncRecords syncs what recovery cannot rebuild.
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

// syncFiles does the fsyncs of a flush: whose log it is, the data, then what describes
// it, and the directory that names it all.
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
	if w.names { // before the epochs, whose replacement syncs the directory too but may be retried
		if err := fl.fs.SyncDir(w.dir); err != nil {
			return syncError(err)
		}
	}
	if w.epochs != nil {
		return writeEpochs(fl.fs, w.dir, w.epochs.History)
	}
	return nil
}

// syncRest makes durable what a flush that had no new records has passed over:
// trimmed indexes, a last snapshot, epochs assigned since.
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
	// A write that failed while the file was closed needs no check. It leaves a wrong CRC, and the state is rebuilt.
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
