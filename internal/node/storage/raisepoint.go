package storage

import (
	"cmp"
	"errors"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// A resume point is raised in two steps. syncActive syncs the segment with no lock of the log held, so anything may
// happen to the log meanwhile. storePoint then stores the point only if it is still true.

// pendingPoint is a resume point between those steps.
type pendingPoint struct {
	resumePoint
	segment *segment.Segment
	repairs int64 // Health.Repairs, which also counts truncations
}

// syncActive syncs the active segment. It returns nil if the log can have no point at its end for now.
func (l *Log) syncActive() (*pendingPoint, error) {
	p := &pendingPoint{repairs: l.health.Repairs(), segment: l.view.Load().active()}
	defer l.local.closeAgain([]*segment.Segment{p.segment})()
	synced, err := l.captureAndSync(p)
	if err != nil || !synced {
		return nil, l.backgroundError(p.segment, p.repairs, err)
	}
	return p, nil
}

func (l *Log) captureAndSync(p *pendingPoint) (bool, error) {
	if err := p.segment.PrepareMark(); err != nil {
		return false, err
	}
	captured := l.capturePoint(p)
	if !captured {
		return false, nil
	}
	sealed, err := p.segment.SealMark(&p.Mark)
	if !sealed {
		return false, err
	}
	return true, p.segment.Flush()
}

func (l *Log) capturePoint(p *pendingPoint) (ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	topicID, newDir := l.identity.unsyncedLocked()
	// The producer state and the epochs also describe the earlier segments, which Tick syncs.
	restIsSynced := topicID.IsZero() && !newDir && l.RecoveryPoint() >= p.segment.BaseOffset()
	if !restIsSynced || l.changedLocked(p.segment, p.repairs) || !l.producers.completeLocked() {
		return false
	}
	p.Version = resumePointVersion
	p.producers = l.producers.state.Capture()
	p.Mark, ok = p.segment.MarkEnd(l.draft.logEnd)
	return ok
}

// changedLocked reports whether more than appends has happened to a segment that was active.
func (l *Log) changedLocked(s *segment.Segment, repairs int64) bool {
	return l.draft.gone != nil || l.draft.active() != s || l.health.Repairs() != repairs
}

func (l *Log) changedSince(s *segment.Segment, repairs int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.changedLocked(s, repairs)
}

// backgroundError drops an error that a change of the log explains. A failed write to the disk always counts.
func (l *Log) backgroundError(s *segment.Segment, repairs int64, err error) error {
	if err == nil || !errors.Is(err, segment.ErrWriteback) && l.changedSince(s, repairs) {
		return nil
	}
	return storageError(l.Dir(), "flush", err)
}

// storePoint replaces the resume point. A power cut may tear the file, which costs one full recovery.
func (l *Log) storePoint(p *pendingPoint) error {
	before := l.flusher.resumeMark.Load()
	f, err := l.writePoint(p)
	if f == nil {
		return diskError(l.Dir(), "flush", err)
	}
	err = l.skipPoint(errors.Join(f.Sync(), f.Close()))
	hasNewFiles := before == nil || before.Base != p.Base || before.AbortedBytes == 0 && p.AbortedBytes > 0
	if err == nil && hasNewFiles {
		err = l.syncNames()
	}
	return diskError(l.Dir(), "flush", err)
}

// skipPoint handles an error of the resume point's own file. That file is only a hint, so the error is logged and does
// not fail the log. A shortage is returned, so that the point is tried again.
func (l *Log) skipPoint(err error) error {
	if err == nil || Transient(err) {
		return err
	}
	l.logger.Warn("cannot store a resume point; a recovery will read more", "partition", l.name, "err", err)
	return nil
}

// writePoint returns the file, which is not synced yet, or nil if the point is no longer true or is skipped.
func (l *Log) writePoint(p *pendingPoint) (vfs.File, error) {
	producers, err := p.producers.AppendBinary(nil) // before the lock, because many producers take long
	if err != nil {
		return nil, err
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	if l.changedSince(p.segment, p.repairs) || l.truncationUnsynced.Load() || l.flusher.syncErr != nil {
		return nil, l.flusher.syncErr
	}
	// A flush beyond the point has stored later epochs, which must stay.
	if err := l.storeEpochsHeld(max(p.Next, l.flusher.reached(allRecords))); err != nil {
		return nil, err
	}
	p.EpochsFrom = max(p.Base, l.LogStart())
	p.EpochsChecksum = l.epochs.checksum(p.EpochsFrom, p.Next)
	raw, err := p.encode(producers)
	if err != nil {
		return nil, err
	}
	if err := l.gate.TakeSpaceForUpkeep(len(raw)); err != nil {
		return nil, err
	}
	f, err := vfs.OpenHint(l.fs, filepath.Join(l.Dir(), ResumePointFile), 0)
	if err != nil {
		return nil, l.skipPoint(err)
	}
	if _, err := f.WriteAt(raw, 0); err != nil {
		// The file may now hold the old point or the new one. This mark matches no segment, so nothing uses it, but a
		// truncation below it still removes the file.
		l.flusher.resumeMark.Store(&segment.Mark{Base: -1, Next: p.Next})
		return nil, l.skipPoint(errors.Join(err, f.Close()))
	}
	l.flusher.resumeMark.Store(new(p.Mark))
	l.flusher.assertPointWithin(l.LogEnd())
	return f, nil
}

// syncNames syncs the log's directory, unless that has just been renamed or removed.
func (l *Log) syncNames() error {
	err := syncError(vfs.IgnoreMissing(l.fs.SyncDir(l.Dir())))
	if errors.Is(err, segment.ErrWriteback) {
		l.flushMu.Lock()
		defer l.flushMu.Unlock()
		l.flusher.syncErr = cmp.Or(l.flusher.syncErr, err)
	}
	return err
}
