package storage

import (
	"sync/atomic"

	"weir/internal/common/config"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

// The log start is an order to delete: followers adopt their leader's, and Weir and Apache Kafka both remove the segments below
// it, remote ones included. Two rules protect it.
//
// It is stored before it takes effect. The other way round, a crash would bring back records whose deletion was acknowledged,
// and the audit would take deleted segments for lost ones. RequestLogStart makes an offset part of the next checkpoint, and
// CommitLogStart waits for that checkpoint before readers see it. Many logs can so share one write.
//
// It is never taken from the files alone. If the first segment begins above the checkpoint, the records in between were deleted
// (Apache Kafka does not store every log start), are in remote storage, or are lost. Storing the segment's offset would destroy
// them in the second case and hide the loss in the third. Logs are opened before their topics' configurations are known, so
// Open keeps the checkpoint's offset. Start decides, and so does every SetConfig after it:
//
//	topic    audit            readers see         the checkpoint gets
//	tiered   any              the checkpoint      the same
//	local    nothing missing  the first segment   the first segment
//	local    missing prefix   the first segment   its old entry, until AcceptLoss or a deletion
//
// So the stored start only rises, unless a truncation empties the log, and a checkpoint may be written at any moment.

// startState is what a log knows of its start besides the offset in the view. It is written under the append lock.
type startState struct {
	save       func(start int64) error // see Options.SaveLogStart
	checkpoint atomic.Int64            // the entry for the next checkpoint
	durable    atomic.Pointer[int64]   // the last stored start while a full disk keeps a higher one in memory only; else nil
}

// Start is the second step of opening a log: it takes the topic's configuration, and decides where the log starts. Without a
// remote the log stays local, whatever its configuration. Later calls are SetConfig.
func (l *Log) Start(c *config.Topic, remote Remote) {
	l.SetConfig(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.prefix.mode() == undecided {
		if l.prefix.remote = remote; remote != nil {
			l.onPublish = l.prefix.wakeLocked
		}
		l.decideStartLocked()
	}
}

// decideStartLocked applies the table above to the current configuration.
func (l *Log) decideStartLocked() {
	v, rp := &l.draft, &l.prefix
	switch tiered := l.cfg.Load().RemoteStorage && rp.remote != nil; {
	case v.gone != nil, tiered && rp.Tiered():
		return
	case tiered:
		v.logStart = min(v.logStart, l.StoredLogStart()) // another replica may upload a prefix that is missing here
		rp.enableLocked(v.logStart)
	default:
		if lost := rp.forgetLocked(); lost {
			v.logStart = v.localStart()
		} else {
			l.raiseLogStartLocked(v.localStart())
		}
		rp.setModeLocked(localOnly)
	}
	l.publishLocked()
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
	v := &l.draft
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
	l.start.checkpoint.Store(offset)
	if l.start.save == nil {
		l.raiseLogStartLocked(offset)
	}
}

// NextLogStart returns the log start after the next CommitLogStart.
func (l *Log) NextLogStart() int64 { return max(l.LogStart(), l.start.checkpoint.Load()) }

// LogStartPending reports whether a requested log start has not been stored and applied yet.
func (l *Log) LogStartPending() bool { return l.start.checkpoint.Load() > l.DurableLogStart() }

// DurableLogStart returns the log start that a crash cannot lower. It is below LogStart only after CommitLogStart met a full disk.
func (l *Log) DurableLogStart() int64 {
	start := l.LogStart()
	if stored := l.start.durable.Load(); stored != nil {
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
	for l.start.save != nil {
		l.mu.Lock()
		start, truncations, gone := l.StoredLogStart(), l.draft.truncations, l.draft.gone
		l.mu.Unlock()
		if gone != nil {
			return gone
		}
		err := diskError(l.Dir(), "checkpoint", l.start.save(start))
		if err != nil && !diskFull(err) {
			return err
		}
		l.mu.Lock()
		current := truncations == l.draft.truncations && l.draft.gone == nil
		if current {
			if err == nil {
				l.start.durable.Store(nil)
			} else {
				l.start.durable.CompareAndSwap(nil, new(l.draft.logStart))
			}
			if start > l.draft.logStart {
				l.raiseLogStartLocked(start)
			}
		}
		l.mu.Unlock()
		if current {
			return err
		}
	}
	return nil
}

// raiseLogStartLocked applies an offset that is not below the log start.
func (l *Log) raiseLogStartLocked(offset int64) {
	v := &l.draft
	l.start.checkpoint.Store(max(l.StoredLogStart(), offset))
	v.logStart, v.hw = offset, max(v.hw, offset) // the high watermark may have fallen since the request
	if at, suspended := l.health.producersSuspendedAt(); suspended && at < offset {
		l.producers.resumeLocked(v)
	}
	l.publishLocked()
	l.epochs.trim(offset) // afterwards, so that a reader of the trimmed epochs also sees the new log start
}

// StoredLogStart returns the offset that belongs in the log start checkpoint.
func (l *Log) StoredLogStart() int64 { return l.start.checkpoint.Load() }

// settleLogStart decides about a checkpointed log start beyond end, the end of the recovered log. If the log never reached
// that offset, the entry is outdated or damaged, and gives way to its checksummed copy or to the first segment's name.
func (ld *loader) settleLogStart(end int64) {
	past := ld.past
	for _, fallback := range []int64{past.LogStartCopy, 0} {
		if past.LogStart <= end || ld.reached(past.LogStart) {
			return
		}
		if fallback < past.LogStart {
			ld.l.logger.Error("ignoring a log start beyond the end of the log",
				"partition", ld.l.name, "file", checkpoint.LogStartFile, "logStart", past.LogStart, "logEnd", end)
			past.LogStart = fallback
		}
	}
}

// reached reports whether there is evidence, other than the log start checkpoint, that the log once ended at or above start.
func (ld *loader) reached(start int64) bool {
	past := ld.past
	mayHaveLostTail := ld.changed || !past.HadCleanShutdown
	known := max(past.RecoveryPoint, past.HighWatermark, past.SyncedEnd)
	return known >= start || mayHaveLostTail && start == past.LogStartCopy
}

func holdsBytes(s *segment.Segment) bool { return s.Size() > 0 }
