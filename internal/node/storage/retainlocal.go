package storage

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/segment"
)

// A tiered log has two retentions. The leader applies retention.ms and retention.bytes to both tiers by raising the log start
// (package tier/manager). Every replica applies local.retention.* to the segments whose copy the store confirms.

// retainLocal removes the segments that local retention lets go, and returns their number. If it would let the active one go
// too, that is closed, so that it can be uploaded.
func (l *Log) retainLocal(now time.Time) (int, error) {
	l.prefix.awaitsStore.Store(false)
	v, cfg := l.view.Load(), l.cfg.Load()
	if v.gone != nil || l.prefix.mode() != settled || cfg.CleanupSuspended {
		return 0, nil
	}
	due, err := l.prefix.countLocallyDue(v, cfg, now.UnixMilli())
	if due == 0 {
		return 0, err
	}
	copied := v.segments[min(due, v.floor(l.prefix.deletableBelow()))].BaseOffset()
	confirmed := l.prefix.confirm(v, copied)
	if confirmed < copied {
		l.prefix.awaitsStore.Store(true)
		l.noteChange()
	}
	n, dropErr := l.dropCopied(v, confirmed, "local retention")
	if dropErr == nil && due == len(v.segments) && n == due-1 && !cfg.RemoteCopyDisabled {
		dropErr = l.rollIf("local retention", func(current *view) (bool, error) { return current.logEnd == v.logEnd, nil })
	}
	return n, cmp.Or(dropErr, err)
}

// ResumeRetention continues a local retention that waits for the store. Otherwise it costs one atomic load.
func (l *Log) ResumeRetention(now func() time.Time) error {
	if !l.prefix.awaitsStore.Load() {
		return nil
	}
	_, err := l.retainLocal(now())
	return err
}

// confirm returns the offset, at most to, below which the store is known to hold the local records.
func (rp *RemotePrefix) confirm(v *view, to int64) int64 {
	if to <= v.localStart() {
		return to
	}
	return rp.remote.Confirm(rp.identity.topicID, rp.partition, rp.epochs.History(), v.localStart(), to)
}

// countLocallyDue returns how many of the oldest segments exceed local retention. With an error it may still be some.
func (rp *RemotePrefix) countLocallyDue(v *view, cfg *config.Topic, nowMs int64) (int, error) {
	excess := v.size() - cfg.LocalRetentionBytes
	for i, s := range v.segments {
		if i+1 == len(v.segments) && v.activeEnd == 0 {
			return i, nil
		}
		if excess -= v.end(i); cfg.LocalRetentionBytes >= 0 && excess >= 0 {
			continue
		}
		if cfg.LocalRetentionMs < 0 {
			return i, nil
		}
		ts, err := rp.findLocalRetentionStart(v, i, nowMs)
		if err != nil && slices.Contains(rp.local.Segments(), s) {
			return i, rp.health.segmentError(rp.dir.Path(), "retention", s, s.BaseOffset(), err)
		}
		if err != nil || nowMs-ts <= cfg.LocalRetentionMs {
			return i, nil
		}
	}
	return len(v.segments), nil
}

// findLocalRetentionStart returns the later of a segment's timestamp and its arrival. It ignores one that lies in the
// future: the records stay readable, so a wrong clock need not fill the disk.
func (rp *RemotePrefix) findLocalRetentionStart(v *view, i int, nowMs int64) (int64, error) {
	ts, err := retentionTimestamp(v.segments[i])
	if err != nil {
		return 0, err
	}
	arrivedMs, err := v.findArrivalMs(i)
	switch {
	case ts > nowMs:
		return arrivedMs, err
	case arrivedMs > rp.clock.Now().Add(clockTolerance).UnixMilli():
		return ts, err
	}
	return max(ts, arrivedMs), err
}

// DropDamaged removes the closed segment that holds a damaged offset, and all before it, if they all have a remote copy.
// It reports whether it did. The first call only starts the check of those copies.
func (l *Log) DropDamaged(base int64) (bool, error) {
	v := l.view.Load()
	i := v.floor(base)
	if i+1 == len(v.segments) || l.prefix.deletableBelow() < v.nextOffset(i) || l.prefix.confirm(v, v.nextOffset(i)) < v.nextOffset(i) {
		return false, nil
	}
	_, err := l.dropCopied(v, v.nextOffset(i), "damage")
	return l.LocalStart() > base, err
}

// deletableBelow returns the offset below which segments are not needed locally.
func (rp *RemotePrefix) deletableBelow() int64 {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.deletableBelowLocked()
}

func (rp *RemotePrefix) deletableBelowLocked() int64 {
	v, remote := rp.view.Load(), rp.remoteViewLocked()
	if remote == nil || rp.mode() != settled || rp.awaitsOldCopiesLocked(remote) {
		return 0
	}
	// Below the recovery point the leader epochs and snapshots that replace the records are durable.
	unindexed, _ := rp.health.producersSuspendedAt()
	return min(remote.Covered(rp.epochs.History(), v.localStart()), v.hw, rp.flusher.recovery.Load(), unindexed)
}

// oldCopies is what a log knows after its topic gave up the remote segments (KIP-950). If tiering is turned on again, copies that
// still look finished may be on their way out: the record of their deletion may be unwritten, or not read yet.
type oldCopies struct {
	ids   map[uuid.UUID]bool
	until time.Time
}

// noteOldCopiesLocked notes the copies that are left from before tiering was turned off.
func (rp *RemotePrefix) noteOldCopiesLocked() {
	if rp.oldCopies == nil {
		return
	}
	d := &oldCopies{ids: map[uuid.UUID]bool{}, until: rp.clock.Now().Add(rp.remote.DeletionDelay())}
	if remote, loaded := rp.remote.View(rp.identity.topicID, rp.partition); loaded {
		for _, s := range remote.Copies() {
			d.ids[s.ID] = true
		}
	}
	rp.oldCopies = d
}

// awaitsOldCopiesLocked reports whether any copy may still be deleted because tiering was off. That ends when those copies are gone,
// or when the delay has passed and a newer copy shows that the view is not stuck in that time.
func (rp *RemotePrefix) awaitsOldCopiesLocked(remote RemoteView) bool {
	d := rp.oldCopies
	if d == nil {
		return false
	}
	var old, newer bool
	for _, s := range remote.Copies() {
		old, newer = old || d.ids[s.ID], newer || !d.ids[s.ID]
	}
	if old && (!newer || rp.clock.Now().Before(d.until)) {
		return true
	}
	rp.oldCopies = nil
	return false
}

// dropCopied removes those segments below an offset that have a remote copy. It leaves the log start and the leader epochs alone.
func (l *Log) dropCopied(v *view, below int64, why string) (int, error) {
	var failed error
	// The new first segment needs its producer snapshot. If a full disk has no room for it, an earlier one makes room.
	for n := v.floor(min(below, l.prefix.deletableBelow())); n > 0; n-- {
		first := v.segments[n]
		_, err := l.producers.snapshotAt(first.BaseOffset())
		switch {
		case err == nil:
			dropped, err := l.dropBefore(first, why)
			return dropped, cmp.Or(err, failed)
		case errors.Is(err, ErrChanged):
			return 0, nil
		case !diskFull(err):
			return 0, err
		}
		failed = err
	}
	return 0, failed
}

// dropBefore removes the segments before first, one at a time: a power cut that undid only an earlier removal would leave a gap.
func (l *Log) dropBefore(first *segment.Segment, why string) (n int, err error) {
	l.mu.Lock()
	v := l.view.Load()
	allowed := !l.retention.paused && first.BaseOffset() <= l.prefix.deletableBelowLocked() && slices.Contains(v.segments, first)
	l.mu.Unlock()
	if allowed { // the last removal may not be durable, if its fsync met a shortage
		l.flushMu.Lock()
		err = l.syncNamesHeld()
		l.flushMu.Unlock()
	}
	for allowed && err == nil {
		if allowed, err = l.dropOldest(first, v.truncations); allowed {
			n++
		}
	}
	if n > 0 {
		l.logger.Info("deleting local segments that are in remote storage", "partition", l.name, "segments", n, "localStart", l.LocalStart(), "reason", why)
	}
	return n, err
}

// syncNamesHeld syncs the directory. Any error but a shortage makes the log unusable.
func (l *Log) syncNamesHeld() error {
	if gone := l.view.Load().gone; gone != nil {
		return gone
	}
	err := syncError(l.fs.SyncDir(l.Dir()))
	if err == nil || shortage(err) {
		return diskError(l.Dir(), "retention", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failLocked("retention", err)
}

// dropOldest durably removes the oldest segment if that is before first, and the log has not been truncated meanwhile.
func (l *Log) dropOldest(first *segment.Segment, truncations uint64) (bool, error) {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	if dropped, err := l.detachOldest(first, truncations); !dropped {
		return false, err
	}
	if err := l.syncNamesHeld(); err != nil {
		return true, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// Only now, because a segment that came back would need its snapshot.
	err := l.producers.removeSnapshotsLocked(func(offset int64) bool { return offset < l.draft.segments[0].BaseOffset() })
	return true, l.diskLocked("retention", err)
}

func (l *Log) detachOldest(first *segment.Segment, truncations uint64) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	oldest := v.segments[:1]
	if v.gone != nil || l.prefix.mode() != settled || l.draft.truncations != truncations || oldest[0].BaseOffset() >= first.BaseOffset() {
		return false, v.gone
	}
	v.segments = slices.Clone(v.segments[1:])
	l.publishLocked()
	if err := l.deleter.scheduleDeletionLocked(oldest, oldest[0].BaseOffset()); err != nil {
		return false, l.failLocked("retention", err)
	}
	return true, nil
}
