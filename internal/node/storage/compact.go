package storage

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// ErrCompactionAborted ends a run of the cleaner: the log was truncated, moved, renamed or closed, or segments of the run were
// deleted meanwhile. Nothing of the log was changed by the run since the last Replace.
var ErrCompactionAborted = errors.New("the log changed while it was compacted")

// Compaction is one run of the cleaner over a log. It reads segments, writes each group of them anew into a segment of
// its own (Create), and puts that in their place (Replace). Its user is one goroutine; the log goes on meanwhile.
type Compaction struct {
	l        *Log
	dir      string
	aborts   uint64
	repairs  int64
	decided  int64
	view     *view
	segments []*segment.Segment // without the active one
}

// BeginCompaction takes a picture of the log for a run of the cleaner.
func (l *Log) BeginCompaction() (*Compaction, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.view.Load()
	if v.gone != nil {
		return nil, v.gone
	}
	n := len(v.segments) - 1
	return &Compaction{
		l: l, dir: l.Dir(), aborts: l.aborts, repairs: l.health.Repairs(), decided: l.producers.decidedLocked(v), view: v, segments: v.segments[:n:n],
	}, nil
}

// AbortCompaction ends the runs that have begun: none of them replaces a segment after it has returned.
func (l *Log) AbortCompaction() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aborts++
}

// Segments are the segments that were not active when the run began, in order. Shared: read-only.
func (c *Compaction) Segments() []*segment.Segment { return c.segments }

// Offsets are the log's offsets when the run began.
func (c *Compaction) Offsets() Offsets { return c.view.offsets() }

// Decided is the offset below which records, and the markers of their transactions, were known to be committed then.
func (c *Compaction) Decided() int64 { return c.decided }

// ActiveBase is where the active segment began then.
func (c *Compaction) ActiveBase() int64 { return c.view.active().BaseOffset() }

// Repairs is what Health.Repairs returned when the run began.
func (c *Compaction) Repairs() int64 { return c.repairs }

// Check returns ErrCompactionAborted when the run must end.
func (c *Compaction) Check() error {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	return c.checkLocked()
}

func (c *Compaction) checkLocked() error {
	l := c.l
	switch {
	case l.draft.gone != nil:
		return fmt.Errorf("%w: %w", ErrCompactionAborted, l.draft.gone)
	case l.aborts != c.aborts:
		return fmt.Errorf("%w: it was truncated or repaired, is being moved, or its cleanup policy changed", ErrCompactionAborted)
	case l.Dir() != c.dir:
		return fmt.Errorf("%w: it was renamed", ErrCompactionAborted)
	}
	return nil
}

// LastRecord is the newest batch of a producer, which compaction keeps, empty if need be.
type LastRecord struct {
	// LastDataOffset is the last offset of the producer's newest batch of records; -1: only markers are known.
	LastDataOffset int64
	Epoch          int16
	Recent         []int64 // see producer.Producer.ListRecent
}

// LastRecords are the newest batches of all known producers, by producer id.
func (c *Compaction) LastRecords() map[int64]LastRecord {
	c.l.mu.Lock()
	defer c.l.mu.Unlock()
	out := make(map[int64]LastRecord, c.l.producers.state.Len())
	for p := range c.l.producers.state.All() {
		last, _ := p.Last()
		out[p.ID] = LastRecord{LastDataOffset: last.LastOffset, Epoch: p.Epoch, Recent: p.ListRecent()}
	}
	return out
}

// Fetched returns the offset from which tombstones and markers must stay; see Replica.
func (c *Compaction) Fetched() int64 { return c.l.currentReplica().Fetched() }

// Epochs returns the log's leader epochs.
func (c *Compaction) Epochs() []epoch.Entry { return c.l.Epochs() }

// Aborted lists the aborted transactions that overlap the offsets from (inclusive) to upTo (exclusive), as the indexes have
// them. The list is right for the batches that a Pass has confirmed.
func (c *Compaction) Aborted(from, upTo int64) ([]segment.AbortedTxn, error) {
	v := c.view
	entries, err := c.l.local.indexEntries(v, from, upTo)
	if err != nil {
		return nil, c.Error(v.segments[v.floor(from)], from, err)
	}
	out, stable := make([]segment.AbortedTxn, len(entries)), int64(0)
	for i, e := range entries {
		// No entry may reach below an earlier one's stable offset: a Pass confirms those batches without reading it.
		e.FirstOffset = max(e.FirstOffset, stable)
		out[i], stable = e.AbortedTxn, max(stable, e.Stable())
	}
	return out, nil
}

// Create makes the segment that is to replace a group that begins at base. Whatever a failed run has left under its name
// is removed. The caller passes it to Replace or Discard.
func (c *Compaction) Create(base int64) (*segment.Segment, error) {
	if err := segment.Remove(c.l.fs, c.dir, base, segment.SuffixCleaned); err != nil {
		return nil, diskError(c.dir, "compact", err)
	}
	s, err := segment.Create(c.l.local.segmentOptions(base, segment.SuffixCleaned))
	return s, diskError(c.dir, "compact", err)
}

// Discard removes a segment made by Create.
func (c *Compaction) Discard(s *segment.Segment) error {
	c.l.files.closed(s)
	return diskError(c.dir, "compact", s.Delete())
}

// Error places an error of a method of one of the segments: ErrCompactionAborted when the log has changed, *CorruptError
// for damaged bytes, *DiskError for a failed operation.
func (c *Compaction) Error(seg *segment.Segment, offset int64, err error) error {
	if err == nil {
		return nil
	}
	if aborted := c.Check(); aborted != nil {
		return aborted // a renamed or closed log makes all kinds of errors
	}
	var usage *segment.UsageError
	var overflow *segment.OverflowError
	switch {
	case errors.As(err, &usage), errors.As(err, &overflow): // says nothing about the disk
		return err
	case seg.Suffix() == segment.SuffixDeleted: // by retention, and perhaps the file is gone by now
		return fmt.Errorf("%w: segments of it were deleted", ErrCompactionAborted)
	}
	return c.l.health.segmentError(c.dir, "compact", seg, offset, err)
}

// Replace puts a segment made by Create in the place of old, a run of neighbours the first of which has its base offset.
// A crash at any moment leaves either all of old or the replacement, which Open sees to:
//
//	NEW.cleaned synced → NEW.swap → OLD.deleted → NEW
//
// The old files are deleted by Tick after file.delete.delay.ms. modifiedMs becomes the modification time of the new log
// file. The new segment belongs to Replace from the call on. ErrCompactionAborted: the log is as it was.
func (c *Compaction) Replace(old []*segment.Segment, with *segment.Segment, modifiedMs int64) error {
	if err := errors.Join(with.Deactivate(), with.Flush(), with.SetLastModifiedMs(modifiedMs)); err != nil {
		return errors.Join(c.Error(with, with.BaseOffset(), err), c.Discard(with))
	}
	l := c.l
	// Truncation, renaming, closing and fsyncs of the log wait until all is done.
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	defer l.beginCritical()()
	swapped, err := c.swapHeld(old, with)
	if err != nil && !swapped {
		return errors.Join(err, c.Discard(with))
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	if err = l.deleter.retryWithRoomLocked(func() error { return with.Rename("") }); err != nil {
		err = l.failLocked("compact", err)
	}
	l.mu.Unlock()
	if err == nil {
		err = diskError(c.dir, "compact", syncError(l.fs.SyncDir(c.dir)))
	}
	return err
}

// swapHeld does all but the last renaming. swapped: the new segment is part of the log.
func (c *Compaction) swapHeld(old []*segment.Segment, with *segment.Segment) (swapped bool, err error) {
	if err := c.Check(); err != nil {
		return false, err
	}
	if err := c.l.syncAndVoidHeld(old[len(old)-1].BaseOffset() + 1); err != nil {
		return false, err
	}
	for _, s := range old[1:] { // after a power cut, readSwapEnd compares them with the new segment
		if err := s.FlushRecords(); err != nil {
			return false, c.Error(s, s.BaseOffset(), err)
		}
	}
	if err := errors.Join(with.Rename(segment.SuffixSwap), syncError(c.l.fs.SyncDir(c.dir))); err != nil {
		return false, diskError(c.dir, "compact", err)
	}
	if swapped, err := c.replaceHeld(old, with); err != nil {
		return swapped, err
	}
	return true, diskError(c.dir, "compact", syncError(c.l.fs.SyncDir(c.dir)))
}

// replaceHeld makes the new segment part of the log, still under its name as .swap.
func (c *Compaction) replaceHeld(old []*segment.Segment, with *segment.Segment) (swapped bool, err error) {
	l := c.l
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := c.checkLocked(); err != nil {
		return false, err
	}
	v := &l.draft
	at := slices.Index(v.segments, old[0])
	if at < 0 || at+len(old) >= len(v.segments) || !slices.Equal(v.segments[at:at+len(old)], old) {
		return false, fmt.Errorf("%w: segments of it were deleted", ErrCompactionAborted)
	}
	v.segments = slices.Concat(v.segments[:at], []*segment.Segment{with}, v.segments[at+len(old):])
	cfg := l.cfg.Load()
	with.SetConfig(cfg.IndexIntervalBytes, cfg.SegmentIndexBytes)
	if err := l.deleter.scheduleDeletionLocked(old, with.BaseOffset()); err != nil {
		return true, l.failLocked("compact", err)
	}
	c.segments = slices.DeleteFunc(slices.Clone(c.segments), func(s *segment.Segment) bool { return slices.Contains(old[1:], s) })
	if i := slices.Index(c.segments, old[0]); i >= 0 {
		c.segments[i] = with
	}
	l.publishLocked()
	return true, nil
}
