package storage

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/node/storage/segment"
)

// After a truncation the same offsets get other records. Whatever a power cut brings back from before it would then describe
// the wrong ones:
//
//   - A removed segment or tail would follow the new batches. The log would mix two histories, with every CRC intact.
//   - The old recovery point would pass the new batches as synced, so recovery would not look for a torn one.
//   - The old log start would hide the new records, and have them deleted.
//
// So nothing is appended until the files and both checkpoints are synced. If a full disk prevents that, the truncation holds
// in memory, and each append retries the sync and fails with it. flushMu is held throughout, or a flush that began earlier
// would raise the recovery point again.
//
// The truncation itself may be interrupted. It removes the newest segments first, and syncs that before it shortens the last
// one, because a follower completes a shorter log by fetching but never fills a gap. It finds its position with a verified walk
// before it changes anything, since a damaged length or offset would make it remove committed records.

// Truncate removes every batch that holds offset to or a later one, and reports whether there were any. If the log
// starts above that offset, it is emptied and starts there. A truncation within the remote prefix of a tiered log
// empties it at its log start. The caller must ensure that nothing is appended meanwhile.
//
// When Truncate returns, the truncation is durable, and so are a recovery point and a log start that have fallen with
// it. On a full disk, they become durable before the next append instead.
//
// An error leaves the log unusable until it is opened again, with two exceptions that change nothing: a Transient
// error, and a *CorruptError about damage that hides the position. After the latter, the call succeeds once the damage
// is repaired.
func (l *Log) Truncate(to int64) (bool, error) {
	if to < 0 {
		return false, fmt.Errorf("%s: truncation offset %d is below 0", l.name, to)
	}
	return l.truncate(to, false)
}

// RestartAt removes everything, on Truncate's terms; the next record gets offset at.
func (l *Log) RestartAt(at int64) error {
	_, err := l.truncate(at, true)
	return err
}

// truncate ends the log at an offset, and syncs that. If all is set, it removes every record and restarts the log
// there.
func (l *Log) truncate(end int64, all bool) (bool, error) {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	defer l.beginCritical()()
	if all || end < l.LogEnd() {
		// A replay of the journal must not bring the removed records back; see journalState.
		l.journal.isTruncating.Store(true)
		defer l.journal.isTruncating.Store(false)
		if err := l.syncAndVoidHeld(never); err != nil {
			return false, err
		}
	}
	before, startBefore := l.flusher.recovery.Load(), l.StoredLogStart()
	if done, err := l.truncateHeld(end, all); err != nil || !done {
		return done, err
	}
	// The first local segment of a tiered log does not show where the log starts, so a start that has risen must be
	// stored too.
	needsStart := l.prefix.Tiered()
	l.checkpointsHigh = l.checkpointsHigh || l.flusher.recovery.Load() < before || l.StoredLogStart() < startBefore ||
		(needsStart && l.StoredLogStart() > startBefore)
	l.truncationUnsynced.Store(true)
	if err := l.syncTruncationHeld(); !Transient(err) {
		return true, err
	}
	return true, nil // appends retry it, and fail until it succeeds
}

// syncTruncation finishes a truncation that a full disk kept from becoming durable.
func (l *Log) syncTruncation() error {
	if !l.truncationUnsynced.Load() {
		return nil
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	return l.syncTruncationHeld()
}

// syncTruncationHeld makes the last truncation durable. Any error but a shortage makes the log unusable.
func (l *Log) syncTruncationHeld() error {
	v := l.view.Load()
	if v.gone != nil || !l.truncationUnsynced.Load() {
		return v.gone
	}
	var err error
	for _, s := range v.segments[v.floor(v.logEnd-1):] { // retention may have rolled since
		err = errors.Join(err, s.Flush())
	}
	if err == nil {
		err = syncError(l.fs.SyncDir(l.Dir()))
	}
	if err == nil && v.logEnd == v.localStart() {
		err = AwaitDescriptor(l.clock).Retry(func() error { return l.storeEpochsHeld(v.logEnd) })
	}
	if err == nil && l.checkpointsHigh {
		err = AwaitDescriptor(l.clock).Retry(l.lowerCheckpoints)
	}
	switch {
	case err == nil:
		l.checkpointsHigh = false
		l.truncationUnsynced.Store(false)
		return nil
	case shortage(err):
		return diskError(l.Dir(), "truncate", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failLocked("truncate", err)
}

// storeEpochsHeld updates the epoch file of a log that is synced up to end.
//
// A log that was emptied needs that, because after a crash the audit would take its old epochs for those of lost
// segments. Storing the log start would prevent that too, but its checkpoint lists every log of the directory, and so
// takes longer.
func (l *Log) storeEpochsHeld(end int64) error {
	l.mu.Lock()
	_, isNew := l.identity.unsyncedLocked()
	l.mu.Unlock()
	pending := l.epochs.PendingWrite(end)
	if isNew || pending == nil {
		return nil
	}
	if err := writeEpochs(l.fs, l.Dir(), pending.History); err != nil {
		return err
	}
	pending.Done()
	return nil
}

// lowerCheckpoints stores the log start and the recovery point.
func (l *Log) lowerCheckpoints() error {
	if l.start.save != nil {
		if err := l.start.save(l.StoredLogStart()); err != nil {
			return err
		}
	}
	if l.lowered == nil {
		return nil
	}
	return l.lowered(l.flusher.recovery.Load())
}

func (l *Log) truncateHeld(end int64, all bool) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.draft.gone; err != nil {
		return false, err
	}
	l.aborts++
	v := &l.draft
	keep := 0
	if !all && end >= l.NextLogStart() && end < v.localStart() { // the producer state there is unknown
		end, all = l.NextLogStart(), true
	}
	if !all && end >= l.NextLogStart() { // otherwise only deleted records would remain, and no checkpoint would hide them
		keep = v.floor(end) + 1
	}
	var size int64
	if keep > 0 && end < v.logEnd {
		var err error
		if size, err = l.local.findTruncation(*v, end); err != nil {
			return false, err
		}
	}
	l.epochs.truncate(end) // even if no record goes, an epoch may conflict with the leader's
	if keep > 0 && end >= v.logEnd {
		return false, nil
	}
	l.health.repairs.Add(1) // the damage may go with the records
	l.logger.Info("truncating", "partition", l.name, "from", v.logEnd, "to", end, "segmentsKept", keep)
	if err := l.endAtLocked(end, keep, size); err != nil {
		return true, l.failLocked("truncate", err)
	}
	return true, nil
}

// failLocked makes the log unusable: what is in memory and what is on disk may
// differ.
func (l *Log) failLocked(op string, err error) error {
	err = fmt.Errorf("%w; %w", l.diskLocked(op, err), errUnusable)
	l.draft.gone = err
	v := l.draft
	l.view.Store(&v)
	l.noteChange()
	return err
}

// endAtLocked makes end the log end. It keeps the first keep segments, and size bytes of the last of those. If keep is
// 0, it creates an empty segment instead.
func (l *Log) endAtLocked(end int64, keep int, size int64) error {
	v := &l.draft
	removedFrom := end
	if keep == 0 {
		removedFrom = 0
	}
	if err := l.flusher.withdrawResumePoint(removedFrom); err != nil {
		return err
	}
	producersAt := v.logEnd
	if keep > 0 && l.producers.unchangedLocked(end) {
		producersAt = end
	}
	removed := slices.Clone(v.segments[keep:])
	slices.Reverse(removed)
	if keep > 0 {
		v.segments = slices.Clone(v.segments[:keep])
	}
	if err := l.deleter.scheduleDeletionLocked(removed, noSnapshot); err != nil {
		return err
	}
	if keep > 0 && len(removed) > 0 {
		if err := syncError(l.fs.SyncDir(l.Dir())); err != nil {
			return err
		}
	}
	v.logStart, v.hw, v.logEnd = min(v.logStart, end), min(v.hw, end), end
	v.truncations++
	l.flusher.truncateHeld(end)
	if keep == 0 {
		l.start.checkpoint.Store(min(l.StoredLogStart(), v.logStart))
		l.start.durable.Store(nil)
		l.auditor.result.Store(&auditResult{})
	}
	l.auditor.truncateLocked(end)

	var err error
	if keep == 0 {
		err = l.startEmptyLocked(end)
	} else if _, err = v.active().TruncateAt(end, size); err == nil {
		err = l.producers.restoreLocked(v.segments, v.logStart, producersAt, end)
	}
	if err != nil {
		return err
	}
	l.boundaries.pruneLocked(v) // a later segment may begin at the same offset, after other records
	if v.activeEnd = v.active().Size(); v.activeEnd == 0 {
		v.active().ResetCreated(l.clock.Now().UnixMilli())
	}
	l.publishLocked()
	if keep == 0 { // no prefix is left to compare
		l.prefix.settleLocked()
	}
	return nil
}

// startEmptyLocked gives a log whose segments were all removed a new one, and forgets what described them.
func (l *Log) startEmptyLocked(start int64) error {
	fresh, err := l.createOnlySegmentLocked(start)
	if err != nil {
		return err
	}
	v := &l.draft
	v.segments, v.logStart, v.hw = []*segment.Segment{fresh}, start, start
	l.start.checkpoint.Store(start)
	l.epochs.truncate(0)
	l.local.drawJitterLocked()
	return l.producers.resetLocked(start)
}
