package storage

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/storage/segment"
)

// Truncate removes every batch that holds offset to or a later one, and
// reports whether there were any. When the log starts above to it is emptied
// and starts there. A cut within the head of a tiered log empties it at its log start.
//
// The cut is durable when Truncate returns, and so are a recovery point and a
// log start that fell with it; on a full disk, before the next append. The caller sees to it that nothing is
// appended meanwhile. An error leaves the log unusable until it is opened
// again, except for a *CorruptError about damage that hides where to cut: then
// nothing has changed, and the call succeeds after the repair.
func (l *Log) Truncate(to int64) (bool, error) {
	if to < 0 {
		return false, fmt.Errorf("%s: truncation offset %d is below 0", l.name, to)
	}
	return l.cut(to, false)
}

// RestartAt removes everything, on Truncate's terms; the next record gets offset at.
func (l *Log) RestartAt(at int64) error {
	_, err := l.cut(at, true)
	return err
}

// cut runs a truncation and makes it durable before anything is appended: new
// batches must not be able to survive a power cut together with parts of the
// old ones.
func (l *Log) cut(end int64, all bool) (bool, error) {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	defer l.beginCritical()()
	before, startBefore := l.recovery.Load(), l.StoredLogStart()
	if done, err := l.cutLocked(end, all); err != nil || !done {
		return done, err
	}
	l.checkpointsHigh = l.checkpointsHigh || l.recovery.Load() < before || l.StoredLogStart() < startBefore ||
		l.Tiered() && l.StoredLogStart() > startBefore // the name of a tiered log's first segment does not show its start
	l.cutUnsaved.Store(true)
	if err := l.saveCutHeld(); !Transient(err) {
		return true, err
	}
	return true, nil // appends retry it, and fail until it succeeds
}

// saveCut finishes a truncation that a full disk kept from becoming durable.
func (l *Log) saveCut() error {
	if !l.cutUnsaved.Load() {
		return nil
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	return l.saveCutHeld()
}

// saveCutHeld makes the last truncation durable; flushMu is held. Any error but a shortage makes the log unusable.
func (l *Log) saveCutHeld() error {
	v := l.view.Load()
	if v.gone != nil || !l.cutUnsaved.Load() {
		return v.gone
	}
	var err error
	for _, s := range v.segments[v.floor(v.logEnd-1):] { // retention may have rolled since the cut
		err = errors.Join(err, s.Flush())
	}
	if err == nil {
		err = syncError(l.fs.SyncDir(l.Dir()))
	}
	if err == nil && l.checkpointsHigh {
		err = AwaitDescriptor(l.clock).Retry(l.lowerCheckpoints)
	}
	switch {
	case err == nil:
		l.checkpointsHigh = false
		l.cutUnsaved.Store(false)
		return nil
	case shortage(err):
		return diskError(l.Dir(), "truncate", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failLocked("truncate", err)
}

// lowerCheckpoints stores the log start and the recovery point. After a crash the old entries would hide new records, or pass
// them as flushed.
func (l *Log) lowerCheckpoints() error {
	if l.saveLogStart != nil {
		if err := l.saveLogStart(l.StoredLogStart()); err != nil {
			return err
		}
	}
	if l.lowered == nil {
		return nil
	}
	return l.lowered(l.recovery.Load())
}

func (l *Log) cutLocked(end int64, all bool) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.mu.view.gone; err != nil {
		return false, err
	}
	l.mu.aborts++
	v := &l.mu.view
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
		if size, err = l.findCut(*v, end); err != nil {
			return false, err
		}
	}
	l.cutEpochs(end) // even if no record goes, an epoch may conflict with the leader's
	if keep > 0 && end >= v.logEnd {
		return false, nil
	}
	l.repairs.Add(1) // the damage may go with the records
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
	l.mu.view.gone = err
	v := l.mu.view
	l.view.Store(&v)
	l.noteChange()
	return err
}

// endAtLocked makes end the log end, with the first keep segments or, if that is none, a new one. size bytes of
// the last one stay.
func (l *Log) endAtLocked(end int64, keep int, size int64) error {
	v := &l.mu.view
	producersAt := v.logEnd
	if keep > 0 && l.producersUnchangedLocked(end) {
		producersAt = end
	}
	removed := slices.Clone(v.segments[keep:])
	slices.Reverse(removed) // the newest first: a kill must leave a shorter log, not one with a gap or a later start
	if keep > 0 {
		v.segments = slices.Clone(v.segments[:keep])
	}
	if err := l.doomLocked(removed, noSnapshot); err != nil {
		return err
	}
	if keep > 0 && len(removed) > 0 { // a power cut must not bring them back after a shortened segment
		if err := syncError(l.fs.SyncDir(l.Dir())); err != nil {
			return err
		}
	}
	v.logStart, v.hw, v.logEnd = min(v.logStart, end), min(v.hw, end), end
	l.recovery.Store(min(l.recovery.Load(), end))
	l.syncedEnd.Store(min(l.syncedEnd.Load(), end))
	l.mu.cuts++
	if keep == 0 {
		l.requestedStart.Store(0)
		l.durableStart.Store(nil)
		l.inferred.Store(nil)
		l.audited.Store(nil)
		if v.tiering == headUnsettled {
			v.tiering = headSettled
		}
	}
	l.truncateFindingsLocked(end)

	var err error
	if keep == 0 {
		err = l.startEmptyLocked(end)
	} else if _, err = v.active().TruncateAt(end, size); err == nil {
		err = l.restoreProducersLocked(v.segments, v.logStart, producersAt, end)
	}
	if err != nil {
		return err
	}
	if v.activeEnd = v.active().Size(); v.activeEnd == 0 {
		v.active().ResetCreated(l.nowMs())
	}
	l.mu.producers.Release(v.hw)
	l.updateUnstableLocked()
	l.publishLocked()
	l.wakeTickLocked()
	return nil
}

// startEmptyLocked gives a log whose segments were all removed a new one, and forgets what described them.
func (l *Log) startEmptyLocked(start int64) error {
	fresh, err := l.createOnlySegmentLocked(start)
	if err != nil {
		return err
	}
	v := &l.mu.view
	v.segments, v.logStart, v.hw = []*segment.Segment{fresh}, start, start
	l.cutEpochs(0)
	l.mu.jitterMs = l.dice()
	return l.resetProducersLocked(start)
}
