package storage

import (
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// deleter owns the files that have left the log. It renames them at once and removes them after file.delete.delay.ms, so that
// reads under way can end.
type deleter struct {
	*shared
	flusher   *flusher
	producers *Producers

	deleting func(remaining []int64) error // see Options.Deleting
	pending  []deletion                    // guarded by mu
	dueMs    atomic.Int64                  // of the earliest pending deletion, or never
}

type deletion struct {
	due       time.Time
	segments  []*segment.Segment
	snapshots []int64
}

func (dl *deleter) setPendingLocked(pending []deletion) {
	dueMs := int64(never)
	for _, d := range pending {
		dueMs = min(dueMs, clock.Millis(d.due))
	}
	dl.pending = pending
	dl.dueMs.Store(dueMs)
	dl.changed()
}

// noSnapshot is for scheduleDeletionLocked: no snapshot is to be kept.
const noSnapshot = -1

// scheduleDeletionLocked renames segments and the snapshots at their base to be deleted, but for the snapshot at offset keep.
// It needs no disk space: what cannot be renamed is deleted at once.
func (dl *deleter) scheduleDeletionLocked(segs []*segment.Segment, keep int64) error {
	if len(segs) == 0 {
		return nil
	}
	delay := dl.cfg.Load().FileDeleteDelayMs
	d := deletion{due: dl.clock.Now().Add(time.Duration(min(delay, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond)}
	dl.flusher.unsyncedNames = true
	for _, s := range segs {
		err := s.Rename(segment.SuffixDeleted)
		if diskFull(err) {
			d.due, err = dl.clock.Now(), dl.unlinkLocked(s)
		} else {
			d.segments = append(d.segments, s)
		}
		if err != nil {
			return err
		}
		base := s.BaseOffset()
		if base == keep {
			continue
		}
		marked, err := dl.producers.markSnapshotDeletedLocked(base)
		if err != nil {
			return err
		}
		if marked {
			d.snapshots = append(d.snapshots, base)
		}
	}
	dl.setPendingLocked(append(dl.pending, d))
	return nil
}

// unlinkLocked deletes a segment at once, because the disk has no space for its longer name.
func (dl *deleter) unlinkLocked(s *segment.Segment) error {
	if err := dl.deleting(nil); err != nil {
		return err
	}
	dl.files.closed(s)
	return s.Evict()
}

// RunDeletes deletes the renamed files that are due at now. Tick calls it.
func (l *Log) RunDeletes(now time.Time) error {
	due := l.deleter.takeDue(now)
	if len(due) == 0 {
		return nil
	}
	l.flushMu.Lock() // a flush under way may have captured the files before they were renamed
	defer l.flushMu.Unlock()
	if err := l.deleter.deleting(l.ClosedSegments()); err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.deleter.setPendingLocked(append(due, l.deleter.pending...))
		return storageError(l.Dir(), "delete", err)
	}
	err := l.deleter.remove(due)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draft.gone == nil {
		l.boundaries.pruneLocked(&l.draft)
	}
	return storageError(l.Dir(), "delete", err)
}

func (dl *deleter) takeDue(now time.Time) (due []deletion) {
	dl.mu.Lock()
	defer dl.mu.Unlock()
	dl.setPendingLocked(slices.DeleteFunc(dl.pending, func(d deletion) bool {
		if d.due.After(now) {
			return false
		}
		due = append(due, d)
		return true
	}))
	return due
}

func (dl *deleter) remove(list []deletion) error {
	var errs []error
	for _, d := range list {
		for _, s := range d.segments {
			dl.files.closed(s)
			errs = append(errs, s.Delete())
		}
		for _, o := range d.snapshots {
			errs = append(errs, vfs.IgnoreMissing(dl.fs.Remove(snapshotPath(dl.dir.Path(), o, segment.SuffixDeleted))))
		}
	}
	return errors.Join(errs...)
}

// retryWithRoomLocked runs a step that cannot be left out, and repeats it without the renamed files if the disk is full.
// flushMu is held.
func (dl *deleter) retryWithRoomLocked(step func() error) error {
	if err := step(); !diskFull(err) {
		return err
	}
	if err := dl.deleting(nil); err != nil {
		return err
	}
	defer dl.setPendingLocked(nil)
	if err := dl.remove(dl.pending); err != nil {
		return err
	}
	return step()
}

// abandonLocked leaves the renamed files to the next Open.
func (dl *deleter) abandonLocked() (err error) {
	for _, d := range dl.pending {
		err = errors.Join(err, dl.files.abandon(d.segments))
	}
	dl.dueMs.Store(never)
	return err
}
