package storage

import (
	"cmp"
	"errors"
	"math"
	"path/filepath"
	"time"

	"weir/internal/base/clock"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/epoch"
	"weir/internal/storage/segment"
)

// never is a time that Tick does not reach.
const never = math.MaxInt64

// tailFlushMs is how long after the last flush Tick takes over the records that AwaitsFlush reports. Under load, appends flush
// more often, so Tick does not queue behind them.
const tailFlushMs = 50

// FlushesEveryRecord reports whether flush.messages is 1.
func (l *Log) FlushesEveryRecord() bool { return l.cfg.Load().FlushMessages == 1 }

// CommitLimit is the offset from which this replica's records must not count as stored: the first that a power cut can take if
// the log flushes every record, and otherwise math.MaxInt64.
func (l *Log) CommitLimit() int64 {
	if !l.FlushesEveryRecord() {
		return math.MaxInt64
	}
	return max(l.recovery.Load(), l.syncedEnd.Load(), l.LocalStart())
}

// AwaitsFlush reports whether there are records beyond CommitLimit. Outside an append, they are left by a killed process, a failed
// flush or an earlier setting.
func (l *Log) AwaitsFlush() bool { return l.CommitLimit() < l.LogEnd() }

// flushMs is how long after the last flush Tick flushes the active segment.
func (l *Log) flushMs() int64 {
	ms := l.cfg.Load().FlushMs
	if l.AwaitsFlush() {
		return min(ms, tailFlushMs)
	}
	return ms
}

// Flush makes everything below upTo survive a power cut, and raises the
// recovery point; upTo < 0 or above the log end means the log end. Many callers
// at once share one fsync.
func (l *Log) Flush(upTo int64) error {
	if end := l.LogEnd(); upTo < 0 || upTo > end {
		upTo = end
	}
	return l.flush(upTo, false)
}

// flush waits for its turn and then finds that the one before has often
// already done its work. group flushes all there is and not only what was asked
// for, so that those who wait behind have nothing left to do.
func (l *Log) flush(upTo int64, group bool) error {
	if l.recovery.Load() >= upTo {
		return nil
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	return l.flushHeld(upTo, group)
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
}

// flushHeld is flush by the holder of flushMu.
func (l *Log) flushHeld(upTo int64, group bool) error {
	w, err := l.captureFlush(upTo, group)
	if err != nil || w == nil {
		return err
	}
	if err := l.sync(w); err != nil {
		l.restoreFlush(w)
		if gone := l.view.Load().gone; gone != nil {
			return gone // given up meanwhile, its files with it
		}
		return storageError(w.dir, "flush", err)
	}
	l.synced(w)
	l.mu.Lock()
	defer l.mu.Unlock()
	// Nobody cuts the log while flushMu is held.
	if w.end > l.recovery.Load() {
		l.recovery.Store(w.end)
	}
	l.lastFlushMs.Store(clock.Millis(l.clock.Now()))
	l.wakeTickLocked()
	return nil
}

func (l *Log) captureFlush(upTo int64, group bool) (*flushWork, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.mu.view
	if v.gone != nil {
		return nil, v.gone
	}
	from := l.recovery.Load()
	if group {
		upTo = v.logEnd
	}
	upTo = min(upTo, v.logEnd)
	if from >= upTo {
		return nil, nil
	}
	w := &flushWork{dir: l.Dir(), end: upTo, names: l.mu.unsyncedNames}
	for _, s := range v.segments[v.floor(from):] {
		if s.BaseOffset() < upTo {
			w.segments = append(w.segments, s)
		}
	}
	w.snapshots, l.mu.unsyncedSnapshots = l.mu.unsyncedSnapshots, nil
	w.topicID, w.newDir = l.unsecuredLocked()
	l.mu.unsyncedNames = false
	w.epochs = l.epochs.PendingWrite(upTo)
	return w, nil
}

// restoreFlush gives back what a failed flush has not synced.
func (l *Log) restoreFlush(w *flushWork) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.unsyncedSnapshots = append(w.snapshots, l.mu.unsyncedSnapshots...)
	l.mu.unsyncedNames = l.mu.unsyncedNames || w.names
	l.wakeTickLocked() // syncedEnd may have risen all the same
}

// synced notes what sync has made sure.
func (l *Log) synced(w *flushWork) {
	if w.epochs != nil {
		w.epochs.Done()
	}
	l.secured(w.topicID, w.newDir)
}

// sync runs syncFiles unless an fsync has failed before: callers that waited behind it must fail too.
func (l *Log) sync(w *flushWork) error {
	if l.syncErr != nil {
		return l.syncErr
	}
	err := l.syncFiles(w)
	if diskFull(err) && l.FlushesEveryRecord() {
		err = cmp.Or(l.syncRecords(w), err)
	}
	if errors.Is(err, segment.ErrWriteback) {
		l.syncErr = err
	}
	return err
}

// syncRecords syncs what recovery cannot rebuild, when there is no room for an index or the epochs. Replication must go on
// then, because a follower learns by fetching what it may delete.
func (l *Log) syncRecords(w *flushWork) error {
	if err := l.syncIdentity(w); err != nil {
		return err
	}
	for _, s := range w.segments {
		if err := s.FlushRecords(); err != nil {
			return err
		}
	}
	if err := l.fs.SyncDir(w.dir); err != nil {
		return syncError(err)
	}
	l.syncedEnd.Store(max(l.syncedEnd.Load(), w.end))
	return nil
}

// syncIdentity syncs the topic id and the name of the log's directory.
func (l *Log) syncIdentity(w *flushWork) error {
	if !w.topicID.IsZero() {
		if err := l.saveTopicID(w.dir, w.topicID); err != nil {
			return err
		}
	}
	if w.newDir {
		return syncError(l.fs.SyncDir(filepath.Dir(w.dir)))
	}
	return nil
}

// syncFiles does the fsyncs of a flush: whose log it is, the data, then what describes
// it, and the directory that names it all.
func (l *Log) syncFiles(w *flushWork) error {
	if err := l.syncIdentity(w); err != nil {
		return err
	}
	for _, s := range w.segments {
		if err := s.Flush(); err != nil {
			return err
		}
	}
	for _, o := range w.snapshots {
		if err := l.syncSnapshot(w.dir, o); err != nil {
			return syncError(err)
		}
	}
	if w.names { // before the epochs, whose replacement syncs the directory too but may be retried
		if err := l.fs.SyncDir(w.dir); err != nil {
			return syncError(err)
		}
	}
	if w.epochs != nil {
		return writeEpochs(l, w.dir, w.epochs.History)
	}
	return nil
}

func writeEpochs(l *Log, dir string, entries []epoch.Entry) error {
	return checkpoint.WriteEpochs(l.fs, filepath.Join(dir, checkpoint.LeaderEpochFile), epochLines(entries))
}

func epochLines(entries []epoch.Entry) []checkpoint.EpochEntry {
	out := make([]checkpoint.EpochEntry, len(entries))
	for i, e := range entries {
		out[i] = checkpoint.EpochEntry{Epoch: e.Epoch, StartOffset: e.StartOffset}
	}
	return out
}

// wakeTickLocked plans the next time Tick has something to do: at once when a
// rolled segment is not flushed, after flush.ms when there are unflushed
// records, and when renamed files are due for deletion.
func (l *Log) wakeTickLocked() {
	v := &l.mu.view
	at := int64(never)
	switch from := l.recovery.Load(); {
	case v.gone != nil:
	case from < min(v.active().BaseOffset(), v.logEnd):
		at = 0
	case from < v.logEnd:
		if ms := l.flushMs(); ms < never-l.lastFlushMs.Load() {
			at = l.lastFlushMs.Load() + ms
		}
	}
	for _, p := range l.mu.doomed {
		at = min(at, clock.Millis(p.due))
	}
	l.nextTick.Store(at)
	l.noteChange()
}

// Tick does what is due at now: it flushes rolled segments and, by flushMs,
// the active one, and deletes renamed files after file.delete.delay.ms. The
// owner calls it once in a while for as long as NeedsUpkeep says; when nothing
// is due it costs one atomic load.
func (l *Log) Tick(now time.Time) error {
	if clock.Millis(now) < l.nextTick.Load() {
		return nil
	}
	var err error
	if upTo := l.flushDue(now); upTo > 0 {
		err = l.flush(upTo, false)
	}
	return errors.Join(err, l.RunDeletes(now)) // deletions are what a full disk needs
}

// flushDue is the offset up to which Tick is to flush.
func (l *Log) flushDue(now time.Time) int64 {
	v, from := l.view.Load(), l.recovery.Load()
	if v.gone != nil {
		return 0
	}
	if ms := l.flushMs(); from < v.logEnd && clock.Millis(now)-l.lastFlushMs.Load() >= ms {
		return v.logEnd
	}
	return min(v.active().BaseOffset(), v.logEnd)
}
