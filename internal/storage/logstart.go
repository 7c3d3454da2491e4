package storage

import (
	"slices"

	"weir/internal/storage/audit"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/segment"
)

// A log start rises in two steps. RequestLogStart makes it part of the next checkpoint; CommitLogStart waits for that
// checkpoint and only then shows the new start to readers. Whoever changes many logs requests all starts first, so that they
// share one write.

// inferredStart is a log start that was taken from the name of the first segment, above the checkpointed one. The older
// segments were deleted, lost, or are in tiered storage. Apache Kafka deletes remote segments below the checkpoint, so the
// higher offset is stored only once the topic is known to be local.
type inferredStart struct {
	offset       int64
	checkpointed int64
}

// SetLogStart raises the log start offset durably, and reports whether it moved. Segments below it go with the next retention
// run. The errors are those of RequestLogStart and CommitLogStart.
func (l *Log) SetLogStart(offset int64) (bool, error) {
	before := l.LogStart()
	if err := l.RequestLogStart(offset); err != nil {
		return false, err
	}
	err := l.CommitLogStart()
	return l.LogStart() > before, err
}

// RequestLogStart asks for a higher log start, without waiting for the disk. *OutOfRangeError: above the high watermark.
func (l *Log) RequestLogStart(offset int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.mu.view
	if v.gone != nil {
		return v.gone
	}
	if offset > v.hw {
		return &OutOfRangeError{Name: l.name, Offset: offset, Start: v.logStart, End: v.hw}
	}
	l.requestLogStartLocked(offset)
	return nil
}

func (l *Log) requestLogStartLocked(offset int64) {
	if offset <= l.NextLogStart() {
		return
	}
	l.requestedStart.Store(offset)
	if l.saveLogStart == nil {
		l.raiseLogStartLocked(offset)
	}
}

// NextLogStart returns the log start after the next CommitLogStart.
func (l *Log) NextLogStart() int64 { return max(l.LogStart(), l.requestedStart.Load()) }

// LogStartPending reports whether a requested log start has not been stored and applied yet.
func (l *Log) LogStartPending() bool { return l.requestedStart.Load() > l.DurableLogStart() }

// DurableLogStart returns the log start that a crash cannot lower. It is below LogStart only after CommitLogStart met a full disk.
func (l *Log) DurableLogStart() int64 {
	start := l.LogStart()
	if stored := l.durableStart.Load(); stored != nil {
		return min(start, *stored)
	}
	return start
}

// CommitLogStart makes the requested log start durable and then applies it.
//
// On a full disk the start is applied anyway, and the segments below it are deleted at once to make room for the checkpoint.
// If that is not enough the error is ErrNoSpace: the start holds, but a crash before the next checkpoint may lower it.
func (l *Log) CommitLogStart() error {
	err := l.applyLogStart()
	if !diskFull(err) {
		return err
	}
	if err := l.Reclaim(); err != nil && !diskFull(err) {
		return err
	}
	return l.applyLogStart()
}

// applyLogStart stores the requested log start and applies it, also if the disk is too full to store it.
func (l *Log) applyLogStart() error {
	defer l.currentReplica().AnnounceLogStart()
	for l.saveLogStart != nil {
		l.mu.Lock()
		start, stored, cuts, gone := l.NextLogStart(), l.StoredLogStart(), l.mu.cuts, l.mu.view.gone
		l.mu.Unlock()
		if gone != nil {
			return gone
		}
		err := diskError(l.Dir(), "checkpoint", l.saveLogStart(stored))
		if err != nil && !diskFull(err) {
			return err
		}
		l.mu.Lock()
		current := cuts == l.mu.cuts && l.mu.view.gone == nil
		if current {
			if err == nil {
				l.durableStart.Store(nil)
			} else {
				l.durableStart.CompareAndSwap(nil, new(l.mu.view.logStart))
			}
			l.raiseLogStartLocked(start)
		}
		l.mu.Unlock()
		if current {
			return err
		}
	}
	return nil
}

func (l *Log) raiseLogStartLocked(offset int64) {
	v := &l.mu.view
	if offset <= v.logStart {
		return
	}
	v.logStart, v.hw = offset, max(v.hw, offset) // the high watermark may have fallen since the request
	l.mu.producers.Release(offset)
	if at, suspended := l.producersSuspendedAt(); suspended && at < offset {
		l.resumeProducersLocked()
	}
	l.updateUnstableLocked()
	l.publishLocked()
	l.trimEpochs(offset) // afterwards, so that a reader of the trimmed epochs also sees the new log start
}

// StoredLogStart returns the offset that belongs in the log start checkpoint.
func (l *Log) StoredLogStart() int64 {
	inferred := l.inferred.Load() // first: a log that becomes tiered lowers its start, and then forgets this
	return inferred.stored(l.NextLogStart())
}

func (i *inferredStart) stored(start int64) int64 {
	if i != nil && i.offset == start {
		return i.checkpointed
	}
	return start
}

// ConfirmLocal records that the topic does not use tiered storage; see Options.MaybeTiered. It does nothing while the
// audit reports a missing head, whose evidence it would erase.
func (l *Log) ConfirmLocal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.openFindings().Has(audit.MissingHead) && l.inferred.Swap(nil) != nil {
		l.trimEpochs(l.mu.view.logStart)
	}
}

// settleLogStart decides about a checkpointed log start beyond end, the end of the recovered log. If the log never reached
// that offset, the entry is outdated or damaged, and gives way to its checksummed copy or to the first segment's name.
func (ld *loader) settleLogStart(end int64) {
	o := ld.o
	for _, fallback := range []int64{o.LogStartCopy, 0} {
		if o.LogStart <= end || ld.reached(o.LogStart) {
			return
		}
		if fallback < o.LogStart {
			ld.l.logger.Error("ignoring a log start beyond the end of the log",
				"partition", ld.l.name, "file", checkpoint.LogStartFile, "logStart", o.LogStart, "logEnd", end)
			o.LogStart = fallback
		}
	}
}

// reached reports whether there is evidence, other than the log start checkpoint, that the log once ended at or above start.
func (ld *loader) reached(start int64) bool {
	o := ld.o
	if o.Intact && !ld.changed && !slices.ContainsFunc(ld.segments, holdsBytes) {
		return false // a kill interrupted the truncation that emptied the log
	}
	mayHaveLostTail := ld.changed || !o.HadCleanShutdown && !o.Intact
	return max(o.RecoveryPoint, o.HighWatermark, ld.recorded.End) >= start || mayHaveLostTail && start == o.LogStartCopy
}

func holdsBytes(s *segment.Segment) bool { return s.Size() > 0 }
