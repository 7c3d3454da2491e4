package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"

	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/segment"
)

// Open opens the log in o.Dir, or creates an empty one. Unless the last stop was clean, it recovers the log, as the
// package comment describes. A full disk does not keep a log from being opened. The log keeps its checkpointed start
// until Start, which must be called before the log is served.
//
// The error is a *CorruptError for damage below the recovery point, a *DiskError or a *TopicIDError.
func Open(o Options) (*Log, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Buffers == nil {
		o.Buffers = segment.NewBuffers()
	}
	if o.Deleting == nil {
		o.Deleting = func([]int64) error { return nil }
	}
	ld := &loader{l: newLog(&o), o: &o, past: &o.Evidence, retiring: map[int64]bool{}}
	if err := ld.openAfterReplay(); err != nil {
		return nil, err
	}
	return ld.l, nil
}

// openAfterReplay waits until the journal has given the log all of its records.
func (ld *loader) openAfterReplay() error {
	if ld.o.Journal == nil {
		return ld.open(journal.Replayed{Flushed: ld.past.SyncedEnd})
	}
	hasBegun := false
	err := ld.o.Journal.Recover(filepath.Base(ld.o.Dir), (*journaledLog)(ld.l), func(r journal.Replayed) error {
		hasBegun = true
		return ld.open(r)
	})
	if hasBegun {
		return err
	}
	ld.l.producers.state.Close()
	return diskError(ld.o.Dir, "open", err)
}

func (ld *loader) open(replayed journal.Replayed) error {
	l, past := ld.l, ld.past
	// The node accepts connections during a recovery, so file descriptors may run short. The recovery then waits for
	// one instead of failing.
	if !past.HadCleanShutdown {
		defer l.beginCritical()()
	}
	ld.replayed, l.journal.hasOldCopies = replayed, replayed.HasCopies
	if err := ld.load(); err != nil {
		l.producers.state.Close()
		return diskError(ld.o.Dir, "open", errors.Join(err, l.files.abandon(ld.segments)))
	}
	// The journal has copies beyond the log end. New records will get those offsets, and a later replay must not mix
	// the two.
	if l.LogEnd() < replayed.End {
		l.flushMu.Lock()
		err := l.syncAndVoidHeld(never)
		l.flushMu.Unlock()
		if err != nil {
			return errors.Join(err, l.drop())
		}
	}
	// Above the recovery point, a gap between segments looks like a lost tail. If this recovery has kept one, a flush
	// raises the point beyond it, or the next recovery would cut the log there.
	mayHaveGaps := past.CheckpointLost || ld.keptGap || past.Unlisted && len(ld.segments) > 1
	// The end of an emptied log is known only from the name of its empty segment. That name must be durable before a
	// high watermark is stored at this offset, or a power cut would look like a loss.
	isEmptied := l.LocalStart() == l.LogEnd() && l.LogEnd() > l.RecoveryPoint()
	if mayHaveGaps || isEmptied {
		if err := l.Flush(-1); err != nil && !Transient(err) {
			return errors.Join(err, l.drop())
		}
	}
	if l.flusher.syncedEnd.Load() > l.RecoveryPoint() {
		l.noteSynced()
	}
	// A node opens all its logs at the start, but uses few at a time, so the files are closed until they are needed.
	if err := l.local.CloseIdle(); err != nil {
		return errors.Join(err, l.drop())
	}
	return nil
}

// loader builds a Log from its files. No other goroutine knows that Log yet, so the loader takes no lock.
type loader struct {
	l        *Log
	o        *Options
	past     *Evidence
	replayed journal.Replayed
	segments []*segment.Segment // ascending
	changed  bool               // recovery cut or removed something
	holes    bool               // recovery has found offsets missing within a segment
	point    *resumePoint       // may be nil
	pointEnd int64              // the offset of a resume point that no longer matches its segment, or 0
	retiring map[int64]bool     // segments whose deletion or replacement was interrupted
	keptGap  bool               // recovery has kept the segments after a gap that nothing explains
	strayDir string             // where this recovery sets records aside; "" until it does

	// Evidence for the audit.
	orphans    []int64      // base offsets of indexes without a log file, ascending
	firstEpoch *audit.Epoch // the first entry of the epoch file

	neverFlushed bool // there is no epoch file, which the first flush writes

	// The leader epoch and the end of the batch that recovery has read last.
	lastEpoch    int32
	lastEpochEnd int64
	epochsFall   bool // a batch has a lower epoch than the one before it, so one of the two may be damaged
	epochsCut    bool // a batch has contradicted the epoch file, so the later epochs must come from the batches too

	recoveredEpoch audit.Epoch // the highest that was found in a batch but not in the epoch file
	producersAt    int64       // the offset that the producer state has reached; -1: unknown
}

// load takes the steps from the files of a folder to a published view.
func (ld *loader) load() error {
	l := ld.l
	if err := l.identity.open(ld.o.TopicID); err != nil {
		return err
	}
	if err := ld.checkInventory(); err != nil {
		return err
	}
	files, err := ld.listFiles()
	if err != nil {
		return err
	}
	// A creation that has failed or was killed leaves a folder without a topic id, whose name is not synced either.
	l.identity.unsyncedDir = l.identity.unsyncedDir || l.identity.topicIDUnsaved
	if err := ld.openSegments(files); err != nil {
		return err
	}
	l.producers.listSnapshotsLocked(files)
	l.boundaries.loadLocked(files)
	rebuildEpochs, err := ld.loadEpochs(files)
	if err != nil {
		return err
	}
	if err := ld.loadResumePoint(files); err != nil {
		return err
	}
	if err := ld.recover(); err != nil {
		return err
	}
	if err := ld.markRollUnsynced(); err != nil {
		return err
	}
	end, err := ld.findEnd()
	if err != nil {
		return err
	}
	return ld.finish(end, rebuildEpochs)
}

// listFiles cleans up what an interrupted deletion or compaction has left, and returns the files that remain.
func (ld *loader) listFiles() ([]fs.DirEntry, error) {
	if ld.l.identity.unsyncedDir { // it has just been created
		return nil, nil
	}
	files, err := ld.l.fs.ReadDir(ld.o.Dir)
	if err == nil {
		err = ld.settleLeftovers(files)
	}
	if err != nil || len(ld.retiring) == 0 {
		return files, err
	}
	return ld.l.fs.ReadDir(ld.o.Dir)
}

// openSegments opens the segments, and notes the indexes that have no log file. It ignores files with other names.
func (ld *loader) openSegments(files []fs.DirEntry) error {
	logs, txnIndexes := map[int64]bool{}, map[int64]bool{}
	for _, f := range files {
		if base, ext, suffix, ok := segment.ParseName(f.Name()); ok && ext == segment.ExtLog && suffix == "" {
			logs[base] = true
		} else if ext == segment.ExtTxnIndex {
			txnIndexes[base] = true
		}
	}
	for _, f := range files {
		base, ext, suffix, ok := segment.ParseName(f.Name())
		switch {
		case !ok || suffix != "" || ext == segment.ExtSnapshot:
		case ext == segment.ExtLog:
			o := ld.l.local.segmentOptions(base, "")
			o.NoTxnIndex = !txnIndexes[base]
			s, err := segment.Open(o)
			if err != nil {
				return err
			}
			ld.segments = append(ld.segments, s)
		case !logs[base]:
			ld.orphans = append(ld.orphans, base)
		}
	}
	slices.SortFunc(ld.segments, func(a, b *segment.Segment) int { return cmp.Compare(a.BaseOffset(), b.BaseOffset()) })
	return nil
}

// loadEpochs reads the epoch file, and reports whether the leader epochs have to be rebuilt from all batches. That is
// so if the file is damaged or missing, or if it is empty although there are records.
func (ld *loader) loadEpochs(files []fs.DirEntry) (rebuild bool, err error) {
	var entries []epoch.Entry
	err = fs.ErrNotExist
	if slices.ContainsFunc(files, func(f fs.DirEntry) bool { return f.Name() == checkpoint.LeaderEpochFile }) {
		entries, err = checkpoint.ReadEpochs(ld.l.fs, filepath.Join(ld.o.Dir, checkpoint.LeaderEpochFile))
	}
	var bad *checkpoint.Error
	switch {
	case errors.Is(err, fs.ErrNotExist):
		rebuild, ld.neverFlushed = true, true
	case errors.As(err, &bad):
		ld.l.logger.Warn("the leader epoch file is damaged; rebuilding it", "partition", ld.l.name, "err", err)
		rebuild = true
	case err != nil:
		return false, err
	case len(entries) == 0: // an emptied file reads as an empty table
		rebuild = slices.ContainsFunc(ld.segments, holdsBytes)
	default:
		ld.firstEpoch = &entries[0]
	}
	ld.l.epochs.Tracker = epoch.NewTracker(epoch.Build(entries))
	if !ascending(entries) {
		ld.l.logger.Warn("the leader epoch file is out of order; rebuilding it", "partition", ld.l.name)
		rebuild = true
	}
	return rebuild, nil
}

// ascending reports whether each entry may follow the one before it. An epoch may have no records.
func ascending(list []epoch.Entry) bool {
	for i := 1; i < len(list); i++ {
		if list[i].Epoch <= list[i-1].Epoch || list[i].StartOffset < list[i-1].StartOffset {
			return false
		}
	}
	return true
}

// findEnd returns the log end. If the log ends below a log start that it is known to have reached, its tail is lost and
// the rest was deleted. The segments are then set aside, and the log starts empty at that offset.
func (ld *loader) findEnd() (int64, error) {
	l := ld.l
	if n := len(ld.segments); n > 0 {
		// Recovery has not checked what lies below the resume point, where a damaged length would pass for the end.
		end, err := ld.segments[n-1].NextOffsetFrom(ld.findStart(ld.segments[n-1], l.skippedBytes > 0))
		if err == nil {
			err = ld.checkLastBatch(ld.segments[n-1], end)
		}
		if err != nil {
			return 0, l.health.segmentError(ld.o.Dir, "open", ld.segments[n-1], ld.segments[n-1].BaseOffset(), err)
		}
		if ld.settleLogStart(end); end >= ld.past.LogStart {
			return end, nil
		}
		l.logger.Warn("the log start offset is beyond the log end; starting there", "partition", l.name, "logStart", ld.past.LogStart, "logEnd", end)
		if err := ld.dropFrom(0); err != nil {
			return 0, err
		}
		l.epochs.truncate(0)
		ld.producersAt = ld.past.LogStart
		if err := l.producers.resetLocked(ld.past.LogStart); err != nil {
			return 0, err
		}
	}
	start := ld.past.LogStart
	s, err := l.local.createSegment(start)
	if err != nil {
		return 0, err
	}
	ld.segments = []*segment.Segment{s}
	l.flusher.unsyncedNames = true
	return start, nil
}

// finish builds the view, audits it, and brings the leader epochs and the producer state to the log end.
func (ld *loader) finish(end int64, rebuildEpochs bool) error {
	l := ld.l
	v := &l.draft
	v.segments = ld.segments
	v.activeEnd = v.active().Size()
	v.logEnd, l.prefix.endAtOpen = end, end
	v.logStart = ld.past.LogStart
	v.hw = v.localStart()
	l.start.checkpoint.Store(v.logStart)
	point := min(ld.past.RecoveryPoint, end)
	if ld.past.HadCleanShutdown && !ld.changed {
		point = end
	}
	l.flusher.recovery.Store(point)
	l.flusher.syncedEnd.Store(min(ld.replayed.Flushed, end))
	l.flusher.journaledEnd.Store(min(ld.past.SyncedEnd, end))
	l.boundaries.pruneLocked(v)
	if rebuildEpochs || ld.epochsFall || ld.epochsChanged(v.localStart(), end) || ld.epochsMisplaced(v) ||
		ld.epochsContradictBoundary(v) {
		if err := ld.rebuildEpochs(); err != nil {
			return err
		}
	}
	l.epochs.truncate(end)
	if err := ld.audit(v); err != nil {
		return err
	}
	if v.logStart == v.localStart() { // otherwise the earlier epochs may be evidence of a loss
		l.epochs.trim(v.logStart)
	}
	if err := ld.finishProducers(v.logStart, end); err != nil {
		return err
	}
	l.local.drawJitterLocked()
	l.publishLocked()
	return nil
}

// finishProducers brings the producer state to the log end. A clean stop leaves a snapshot there. If that is missing,
// the log may still have producers, so the state is read from an earlier snapshot and the batches.
func (ld *loader) finishProducers(logStart, end int64) error {
	l, v := ld.l, &ld.l.draft
	if err := l.producers.removeInnerSnapshotsLocked(v.segments); err != nil {
		return err
	}
	if ld.producersAt != end || ld.changed || ld.past.HadCleanShutdown || l.producers.snapshots.floor != logStart {
		return l.producers.restoreLocked(v.segments, logStart, ld.producersAt, end)
	}
	// Recovery has already read the state up to the end. It writes no snapshot of it, because one for each log would
	// slow the start.
	l.producers.state.Release(logStart)
	return nil
}
