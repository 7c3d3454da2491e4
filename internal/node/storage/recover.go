package storage

import (
	"errors"
	"math"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// recover checks the segments. A segment is "unsafe" if the last stop may have torn it: after an unclean stop, those
// are the one that holds the recovery point and all later ones. They are read batch by batch, except for what lies
// below the resume point.
//
// Of the other segments, recover only checks the sizes of the indexes, and rebuilds those that are broken. Their
// entries are checked later, by reads and by the scrub.
func (ld *loader) recover() error {
	unsafe := ld.firstUnsafe()
	failed := make([]bool, len(ld.segments))
	remaining := len(ld.segments) - unsafe
	for i, s := range ld.segments[:unsafe] {
		err := s.SanityCheck(i == len(ld.segments)-1)
		if err == nil && i == len(ld.segments)-1 {
			err = checkAbortedWithin(s)
		}
		var bad *segment.CorruptIndexError
		if errors.As(err, &bad) {
			ld.l.logger.Warn("rebuilding the indexes of a segment", "partition", ld.l.name, "err", err)
			failed[i] = true
			remaining++
			continue
		}
		if err != nil {
			return ld.l.health.segmentError(ld.o.Dir, "open", s, s.BaseOffset(), err)
		}
	}
	for i := 0; i < len(ld.segments); i++ {
		if i < unsafe && !failed[i] {
			continue
		}
		torn, err := ld.recoverSegment(i, i >= unsafe, remaining)
		if err != nil {
			return err
		}
		remaining--
		if torn {
			return ld.dropAfter(i)
		}
	}
	return nil
}

// checkAbortedWithin returns a *segment.CorruptIndexError if the transaction index of the last segment reaches beyond its
// records, as when an older log file was restored beside it.
func checkAbortedWithin(s *segment.Segment) error {
	txns, _, err := s.Aborted(s.BaseOffset(), math.MaxInt64)
	if err != nil || len(txns) == 0 {
		return err
	}
	end, err := s.NextOffset()
	if err == nil && txns[len(txns)-1].LastOffset >= end {
		return &segment.CorruptIndexError{File: segment.Name(s.BaseOffset(), segment.ExtTxnIndex, ""), Reason: "it reaches beyond the records"}
	}
	return err
}

// firstUnsafe is the index of the first segment that an unclean stop may have
// torn: the one that holds the recovery point.
func (ld *loader) firstUnsafe() int {
	if ld.past.HadCleanShutdown || len(ld.segments) == 0 {
		return len(ld.segments)
	}
	v := view{segments: ld.segments}
	return v.floor(ld.past.RecoveryPoint)
}

// recoverSegment reads the batches of segment i, rebuilds its indexes, and applies the batches to the producer state.
// If the segment is unsafe, it also cuts a torn end and corrects the leader epochs. It reports whether records are
// missing at the segment's end, in which case the later segments must be set aside. remaining is only for the reports
// of progress.
func (ld *loader) recoverSegment(i int, unsafe bool, remaining int) (torn bool, err error) {
	l, s := ld.l, ld.segments[i]
	base := s.BaseOffset()
	if err := ld.verify(i, unsafe); err != nil {
		return false, err
	}
	restore := l.producers.restoreLocked
	// No record of a safe segment is cut, so the later snapshots stay valid. They are kept, because they may spare the
	// producer state a read of damaged batches.
	if !unsafe {
		restore = l.producers.revisitLocked
	}
	if err := restore(ld.segments[:i], ld.past.LogStart, ld.producersAt, base); err != nil {
		return false, err
	}
	from := ld.findStart(s, unsafe)
	// The resume point is of no use if the whole segment has to be read, or if the producer state or the epochs before
	// it are in doubt. The segment is then recovered from its start.
	if ld.holdsPoint(s) && (!unsafe || !l.producers.completeLocked() || ld.epochsCut) {
		if err := l.flusher.removeResumePoint(); err != nil {
			return false, err
		}
		ld.producersAt = -1
		return ld.recoverSegment(i, unsafe, remaining)
	}
	if from.Pos > 0 {
		l.producers.loadPointLocked(ld.point)
		l.skippedBytes = from.Pos
	}
	size := s.Size() - from.Pos
	l.logger.Info("recovering a segment", "partition", l.name, "segment", base, "bytes", size, "skipped", from.Pos,
		"remaining", remaining)
	ld.progress(Progress{Dir: ld.o.Dir, Remaining: remaining, Segment: base, Size: s.Size(), Offset: from.Next})
	replay := ld.newReplay(s, from, unsafe)
	r, err := s.Recover(from, replay.prepareCut, replay.visit)
	if err == nil && unsafe {
		ld.markUnsynced(replay, from)
	}
	if err == nil && unsafe && i == len(ld.segments)-1 {
		err = ld.cutUnconfirmed(s, replay.last)
	}
	// The producer state has already taken the batch that was cut, so the segment is recovered again.
	if errors.Is(err, errCutEarlier) {
		ld.producersAt, ld.changed = -1, true
		_, err = ld.recoverSegment(i, unsafe, remaining)
		return unsafe, err
	}
	if err == nil && i+1 < len(ld.segments) && !unsafe {
		err = syncRebuiltIndexes(s)
	}
	if err != nil {
		return false, l.health.segmentError(ld.o.Dir, "recover", s, base, err)
	}
	ld.producersAt = r.NextOffset
	if i+1 < len(ld.segments) { // see finishProducers
		l.producers.snapshotIfRoomLocked(r.NextOffset)
	}
	if r.Cut > 0 {
		l.logger.Warn("cut the torn end of a segment", "partition", l.name, "segment", base, "bytes", r.Cut, "logEnd", r.NextOffset, "reason", r.Reason)
		ld.changed = true
	}
	if !unsafe {
		return false, nil
	}
	// The process that made the files may have died before it synced their names.
	l.flusher.unsyncedNames = true
	ld.progress(Progress{Dir: ld.o.Dir, Remaining: remaining - 1, Segment: base, Size: s.Size(), Offset: r.NextOffset, Read: size})
	if r.Cut > 0 || ld.overlapsNext(i, replay.last) {
		return true, nil
	}
	if i+1 < len(ld.segments) && r.NextOffset < ld.segments[i+1].BaseOffset() && !ld.compactionRuledOut() {
		if err := ld.noteSkippedHoles(); err != nil {
			return false, err
		}
	}
	return ld.endsAtGap(i, r.NextOffset), nil
}

// syncRebuiltIndexes syncs the indexes that recovery has rebuilt for a segment below the recovery point. Once another
// segment follows it, no later flush or recovery would cover them. A full disk is no error: the log stays in use, and
// if a power cut tears such an index, a read notices that.
func syncRebuiltIndexes(s *segment.Segment) error {
	if !s.Dirty() {
		return nil
	}
	if err := s.Flush(); !diskFull(err) {
		return err
	}
	return nil
}

// overlapsNext reports whether the last batch of segment i reaches into the next segment, and follows the batch before
// it without a gap, so that its offsets are not simply damaged. The two segments then come from different histories.
// That happens when a backup is copied over a log that has been truncated since.
func (ld *loader) overlapsNext(i int, last placedBatch) bool {
	if i+1 == len(ld.segments) || ld.past.CheckpointLost || last.base != last.expected || last.end <= ld.segments[i+1].BaseOffset() {
		return false
	}
	ld.l.logger.Warn("two segments hold the same offsets", "partition", ld.l.name, "from", ld.segments[i+1].BaseOffset(), "to", last.end)
	return true
}

// endsAtGap reports whether the log must end with segment i, whose records end at offset end, because the next segment
// begins later. A power cut that takes whole batches leaves such a gap. But so does compaction, and the topic's own
// configuration is not known yet when logs are loaded. So the log ends here only if the evidence speaks against
// compaction.
func (ld *loader) endsAtGap(i int, end int64) bool {
	l, past := ld.l, ld.past
	if i+1 == len(ld.segments) || past.CheckpointLost {
		return false
	}
	next := ld.segments[i+1].BaseOffset()
	// There is no gap, or the offsets are too far apart to have been in one segment, which explains it.
	if next <= end || next-ld.segments[i].BaseOffset() > math.MaxInt32 {
		return false
	}
	cleaned := next <= past.Cleaned
	if !ld.compactionRuledOut() && (cleaned || l.cfg.Load().CleanupCompact || ld.holes) {
		return false
	}
	l.logger.Warn("records are missing between two segments", "partition", l.name, "from", end, "to", next)
	// The checkpoints contradict each other, or the log may have been compacted elsewhere. The audit reports the gap.
	if cleaned || past.Unlisted && !ld.neverFlushed {
		ld.keptGap = true
		return false
	}
	return true
}

// compactionRuledOut reports whether compaction cannot have left a gap above the recovery point; see Evidence.RanUnderWeir.
func (ld *loader) compactionRuledOut() bool {
	return ld.past.RanUnderWeir && !ld.past.Unlisted
}

// verify reads the batches that were synced and so must be intact, before anything is cut. Those are all batches of a
// safe segment, and those below the recovery point in an unsafe one. Damage there is no torn write, so verify returns
// an error and leaves the log as it is.
func (ld *loader) verify(i int, unsafe bool) error {
	s, below := ld.segments[i], ld.past.RecoveryPoint
	if !unsafe || ld.past.CheckpointLost {
		below = s.BaseOffset()
		if i+1 < len(ld.segments) {
			below = ld.segments[i+1].BaseOffset()
		}
	}
	from := ld.findStart(s, unsafe)
	next, size := from.Next, s.Size()
	if below <= next {
		return nil
	}
	pos := from.Pos
	for e, err := range s.Batches(pos, size) {
		// The remaining batches may not have been synced, so a power cut may have torn them.
		if next >= below {
			return nil
		}
		if err != nil {
			return ld.l.health.segmentError(ld.o.Dir, "recover", s, next, err)
		}
		if !e.CheckCRC() {
			err := &segment.CorruptError{File: s.LogPath(), Pos: e.Pos, Reason: "the CRC is wrong"}
			return ld.l.health.segmentError(ld.o.Dir, "recover", s, next, err)
		}
		if !unsafe && (e.LastOffset() < next || e.LastOffset() >= below) {
			err := &segment.CorruptError{File: s.LogPath(), Pos: e.Pos, Reason: "its offsets are out of order"}
			return ld.l.health.segmentError(ld.o.Dir, "recover", s, next, err)
		}
		next, pos = e.LastOffset()+1, e.Pos+int64(e.Len())
	}
	if pos < size && next < below {
		err := &segment.CorruptError{File: s.LogPath(), Pos: pos, Reason: "the file ends within it"}
		return ld.l.health.segmentError(ld.o.Dir, "recover", s, next, err)
	}
	// The old indexes show whether the file has lost its end. Check that now, because rebuilding them erases the
	// evidence.
	if !unsafe {
		return ld.l.health.segmentError(ld.o.Dir, "recover", s, next, s.CheckGap(next, below))
	}
	return nil
}

func (ld *loader) progress(p Progress) {
	if ld.o.Progress != nil {
		ld.o.Progress(p)
	}
}

// dropAfter ends the log with segment i, which lacks records.
func (ld *loader) dropAfter(i int) error {
	if i+1 == len(ld.segments) {
		return nil
	}
	ld.l.logger.Warn("removing segments after missing records", "partition", ld.l.name, "segments", len(ld.segments)-i-1)
	return ld.dropFrom(i + 1)
}

// dropFrom takes the segments from index i on out of the log.
func (ld *loader) dropFrom(i int) error {
	if err := ld.setAside(ld.segments[i:]); err != nil {
		return err
	}
	ld.segments = slices.Clone(ld.segments[:i])
	return nil
}

// agreeOnEpoch corrects the leader epochs by one batch of an unsafe segment, since the epoch file may be older than the
// records. from is the end of the batch before. An entry of the file stays unless a batch contradicts it, because
// compaction may have removed the record with which its epoch began.
func (ld *loader) agreeOnEpoch(e batch.Entry, from int64) {
	l := ld.l
	b, ok := e.Batch()
	if !ok || b.LeaderEpoch() < 0 {
		return
	}
	ld.epochsFall = ld.epochsFall || from >= ld.lastEpochEnd && b.LeaderEpoch() < ld.lastEpoch // a segment may be read twice
	ld.lastEpoch, ld.lastEpochEnd = b.LeaderEpoch(), b.NextOffset()
	first, known := l.epochs.History().At(b.BaseOffset())
	last, _ := l.epochs.History().At(b.LastOffset())
	if !known || first != b.LeaderEpoch() || last != b.LeaderEpoch() {
		// The new entry is about to replace a higher epoch, which may be that of an old copy.
		before, _ := l.epochs.History().At(from - 1)
		found := boundary{base: from, epoch: before, first: b.LeaderEpoch()}
		ld.epochsFall = ld.epochsFall || before > b.LeaderEpoch() && ld.expectsOtherEpoch(found)
		ld.epochsCut = true
		l.epochs.truncate(b.BaseOffset())
		l.epochs.noteBatch(e, from)
		if b.LeaderEpoch() > ld.recoveredEpoch.Epoch {
			ld.recoveredEpoch.Epoch, ld.recoveredEpoch.StartOffset = b.LeaderEpoch(), b.BaseOffset()
		}
	}
}

// RecoverySize estimates how many bytes Open has to read of a log after an unclean stop, so that the node can say how
// long its start will take. It counts the segments from the one that holds the recovery point on, less what the resume
// point skips.
func RecoverySize(fsys vfs.FS, dir string, recoveryPoint int64) (int64, error) {
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	var point *resumePoint
	if slices.ContainsFunc(files, isResumePoint) {
		point, err = readResumePoint(fsys, dir)
		if err != nil {
			return 0, err
		}
	}
	var sum int64
	for _, f := range slices.Backward(files) { // name order is offset order
		base, ext, suffix, ok := segment.ParseName(f.Name())
		if !ok || ext != segment.ExtLog || suffix != "" {
			continue
		}
		info, err := fsys.Stat(filepath.Join(dir, f.Name()))
		if err != nil {
			return 0, err
		}
		if point != nil && point.Base == base && point.Pos <= info.Size() {
			sum -= point.LastPos
		}
		if sum += info.Size(); base <= recoveryPoint {
			break
		}
	}
	return sum, nil
}
