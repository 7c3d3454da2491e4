package storage

import (
	"errors"
	"io"
	"os"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// When the disk refuses a write, Linux keeps the pages readable, marks them as clean, and reports the error once. The
// next process then reads valid records and syncs them with success, although they are not on the disk. It cannot know
// whether that has happened, because the failure could only have been recorded on the failing disk.
//
// So whatever recovery keeps without knowing that it was synced is written again before a flush covers it. Recovery
// only marks it, because writing would slow every start. WriteBehind then writes the records while their pages are
// still cached, unless a flush is faster. Transaction indexes and most snapshots need no mark, because recovery
// builds them again.

// findSyncedEnd returns the offset below which the records are known to be on disk, in the log's own files.
func (ld *loader) findSyncedEnd() int64 {
	end := max(ld.past.RecoveryPoint, ld.replayed.Flushed)
	if ld.point != nil { // it was stored only once the earlier segments were synced
		end = max(end, ld.point.Base)
	}
	return end
}

// markUnsynced follows the recovery of a segment that may be torn. It marks the batches that are not known to be on
// disk, so that they are written again.
func (ld *loader) markUnsynced(r *replay, from segment.Mark) {
	if r.unsyncedPos < 0 && r.next > max(ld.past.RecoveryPoint, from.Next) {
		r.unsyncedPos = r.segment.Size() // the records are on disk, but their index entries may not be
	}
	if r.unsyncedPos < 0 {
		return
	}
	r.segment.MarkUnsynced(r.unsyncedPos)
	// The epoch file is in doubt too, because CloseAll overwrites it in place. This makes the next flush write it
	// again.
	ld.l.epochs.Replace(ld.l.epochs.History())
	// Records that the journal holds need no hurry. They are safe until its checkpoint, whose flush writes them again.
	if r.next > ld.past.SyncedEnd {
		ld.l.awaitsRewrite.Store(true)
	}
}

// markRollUnsynced handles a roll exactly at the recovery point, which may have happened after the last flush. It marks
// what such a roll writes: a producer snapshot, and the last entry in the time index of the segment before.
func (ld *loader) markRollUnsynced() error {
	l, point, i := ld.l, ld.past.RecoveryPoint, ld.firstUnsafe()
	if i == len(ld.segments) || ld.segments[i].BaseOffset() != point {
		return nil
	}
	if slices.Contains(l.producers.snapshots.offsets, point) {
		l.flusher.keptSnapshot = point
		l.flusher.unsyncedSnapshots = append(l.flusher.unsyncedSnapshots, point)
	}
	if i == 0 {
		return nil
	}
	return ld.segments[i-1].MarkRollUnsynced()
}

// AwaitsRewrite reports whether WriteBehind has yet to rewrite what recovery has marked.
func (l *Log) AwaitsRewrite() bool { return l.awaitsRewrite.Load() }

// rewriteUnsynced rewrites the marked segments, once. What it leaves is rewritten by the next flush.
func (l *Log) rewriteUnsynced() error {
	isDue := l.awaitsRewrite.Swap(false)
	if !isDue {
		return nil
	}
	for _, s := range l.view.Load().segments {
		if !s.HasUnsynced() {
			continue
		}
		repairs := l.health.Repairs()
		closeFiles := l.local.closeAgain([]*segment.Segment{s})
		err := s.RewriteUnsynced()
		if err == nil { // this waits while the disk is busy, so that the logs build up no backlog
			err = s.StartWriteback(s.Size())
		}
		closeFiles()
		if err := l.backgroundError(s, repairs, err); err != nil {
			return err
		}
	}
	return nil
}

// rewriteKeptSnapshot writes the snapshot that recovery has kept over itself. flushMu is held, but not mu. A snapshot's
// file never changes, though it may have been removed.
func (fl *flusher) rewriteKeptSnapshot(dir string) error {
	if fl.keptSnapshot == 0 {
		return nil
	}
	f, err := fl.fs.Open(snapshotPath(dir, fl.keptSnapshot, ""), os.O_RDWR, 0)
	if err != nil {
		return vfs.IgnoreMissing(err)
	}
	info, err := f.Stat()
	if err == nil {
		_, err = io.Copy(io.NewOffsetWriter(f, 0), io.NewSectionReader(f, 0, info.Size()))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	fl.keptSnapshot = 0
	return nil
}
