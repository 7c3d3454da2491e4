package storage

import (
	"fmt"
	"slices"

	"weir/internal/storage/segment"
)

// Truncate removes every batch that holds offset to or a later one, and
// reports whether there were any. When the log starts above to it is emptied
// and starts there.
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
	active, dir, done, err := l.cutLocked(end, all)
	if err != nil || !done {
		return done, err
	}
	err = active.Flush()
	if err == nil {
		err = l.fs.SyncDir(dir)
	}
	if err == nil && (l.recovery.Load() < before || l.StoredLogStart() < startBefore) {
		l.checkpointsHigh.Store(true)
		if err = AwaitDescriptor(l.clock).Retry(l.lowerCheckpoints); diskFull(err) {
			return true, nil // appends retry it, and fail until it succeeds
		}
	}
	if err == nil {
		return true, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return true, l.failLocked("truncate", err)
}

// lowerCheckpoints stores the log start and the recovery point if a truncation has lowered them. Until it has succeeded
// nothing may be appended: after a crash the old entries would hide new records, or pass them as flushed.
func (l *Log) lowerCheckpoints() error {
	if !l.checkpointsHigh.Load() || l.view.Load().gone != nil {
		return nil
	}
	if l.saveLogStart != nil {
		if err := l.saveLogStart(l.StoredLogStart()); err != nil {
			return err
		}
	}
	if l.lowered != nil {
		if err := l.lowered(l.recovery.Load()); err != nil {
			return err
		}
	}
	l.checkpointsHigh.Store(false)
	return nil
}

func (l *Log) cutLocked(end int64, all bool) (*segment.Segment, string, bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.mu.view.gone; err != nil {
		return nil, "", false, err
	}
	l.mu.aborts++
	v := &l.mu.view
	keep := 0
	if !all && end >= l.NextLogStart() { // otherwise only deleted records would remain, and no checkpoint would hide them
		keep = v.floor(end) + 1
	}
	var size int64
	if keep > 0 && end < v.logEnd {
		var err error
		if size, err = l.findCut(*v, end); err != nil {
			return nil, "", false, err
		}
	}
	l.epochs.TruncateFromEnd(end) // even if no record goes, an epoch may conflict with the leader's
	if keep > 0 && end >= v.logEnd {
		return nil, "", false, nil
	}
	l.repairs.Add(1) // the damage may go with the records
	l.logger.Info("truncating", "partition", l.name, "from", v.logEnd, "to", end, "segmentsKept", keep)
	if err := l.endAtLocked(end, keep, size); err != nil {
		return nil, "", true, l.failLocked("truncate", err)
	}
	return v.active(), l.Dir(), true, nil
}

// failLocked makes the log unusable: what is in memory and what is on disk may
// differ.
func (l *Log) failLocked(op string, err error) error {
	err = fmt.Errorf("%w; %w", l.diskLocked(op, err), errUnusable)
	l.mu.view.gone = err
	v := l.mu.view
	l.view.Store(&v)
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
	removed := v.segments[keep:]
	if keep > 0 {
		v.segments = slices.Clone(v.segments[:keep])
	}
	if err := l.doomLocked(removed, noSnapshot); err != nil {
		return err
	}
	v.logStart, v.hw, v.logEnd = min(v.logStart, end), min(v.hw, end), end
	l.recovery.Store(min(l.recovery.Load(), end))
	l.mu.cuts++
	if keep == 0 {
		l.requestedStart.Store(0)
		l.inferred.Store(nil)
		l.audited.Store(nil)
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
	fresh, err := l.createSegment(start)
	if err != nil {
		return err
	}
	v := &l.mu.view
	v.segments, v.logStart, v.hw = []*segment.Segment{fresh}, start, start
	l.epochs.Clear()
	l.mu.jitterMs = l.dice()
	return l.resetProducersLocked(start)
}
