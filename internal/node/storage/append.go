package storage

import (
	"errors"
	"fmt"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
)

// Append adds whole batches at the end of the log. The caller owns b again when it returns.
//
// On a leader (a.Assign), b holds validated v2 batches, and Append writes the base offset and the leader epoch into b.
// On a follower, b is what the leader has sent. Append then checks the CRCs, and leaves out a last batch that is cut.
// It stops before a batch with a leader epoch above a.LeaderEpoch.
//
// If flush.messages asks for a sync, Append returns after it, unless a.DeferSync leaves it to the caller. Appends that
// wait at the same time share one.
//
// The errors of package producer, *UnexpectedOffsetError, *BadBatchError and *TooLargeError refuse the batches. So does
// a *DiskError that wraps ErrNoSpace, which leaves the log as it was. For any other *DiskError, see Transient and
// DiskFailed.
func (l *Log) Append(b []byte, a Append) (Appended, error) {
	if err := l.syncTruncation(); err != nil {
		return Appended{}, err
	}
	l.mu.Lock()
	r, err := l.appendLocked(b, a)
	l.mu.Unlock()
	if err != nil {
		// The producer state remembers only the last few batches, so a refused one may be the retry of an older one.
		leader, _ := l.epochs.History().Last()
		original, err := l.producers.findRetried(err, leader.StartOffset)
		if err != nil {
			return Appended{}, err
		}
		r = duplicateOf(*original, l.LogStart())
	}
	// A duplicate waits for the sync too, because its original may not be durable yet.
	switch end, interval := r.LastOffset+1, l.cfg.Load().FlushMessages; {
	case interval == 1 && a.DeferSync:
	case interval == 1:
		return r, l.syncUpTo(end)
	case end-l.flusher.recovery.Load() >= interval:
		return r, l.flusher.flush(end, wholeLog)
	}
	return r, nil
}

// incoming is what the scan of an append's bytes found.
type incoming struct {
	bytes       []byte // whole batches to write
	first, last int64
	maxTs       int64
	appendMs    int64 // LogAppendTime of the first batch, else -1
}

func (l *Log) appendLocked(b []byte, a Append) (Appended, error) {
	v := &l.draft
	if v.gone != nil {
		return Appended{}, v.gone
	}
	in, err := l.scan(b, a, v.logEnd)
	if err != nil {
		return Appended{}, err
	}
	out := Appended{FirstOffset: in.first, LastOffset: in.last, MaxTimestamp: in.maxTs, LogAppendTimeMs: in.appendMs, LogStart: v.logStart}
	if len(in.bytes) == 0 {
		out.FirstOffset, out.LastOffset = v.logEnd, v.logEnd-1
		return out, nil
	}
	cfg := l.cfg.Load()
	// Only a leader checks the size. A follower must take what its leader has stored under a larger limit.
	if a.Assign && len(in.bytes) > int(cfg.SegmentBytes) {
		return Appended{}, &TooLargeError{Name: l.name, Size: len(in.bytes), Limit: int(cfg.SegmentBytes)}
	}
	original, duplicate, err := l.producers.state.Check(in.bytes, producer.Writer{
		Origin: a.Origin, Guard: a.Guard, Unverified: a.Unverified, TxnVersion: a.TxnVersion, AfterGap: a.AfterGap,
	})
	if err != nil {
		return Appended{}, fmt.Errorf("partition %s: %w", l.name, l.explainGap(err, in.bytes, a))
	}
	if duplicate {
		return duplicateOf(original, v.logStart), nil
	}
	if a.Refusal != nil {
		return Appended{}, a.Refusal
	}
	// The disk is checked before the topic's growth, because a refusal by the disk also reports that it is full, which
	// moves its leaderships to other brokers. That must happen even if only a restricted topic writes to it.
	if err := l.takeDiskSpace(in.bytes); err != nil {
		return Appended{}, err
	}
	if err := l.checkTopicGrowth(in.bytes, a); err != nil {
		return Appended{}, err
	}
	if err := l.maybeRollLocked(&in); err != nil {
		return Appended{}, err
	}
	if err := l.rollWithSourceLocked(a.Arrival); err != nil {
		return Appended{}, err
	}
	if err := l.writeLocked(&in, a); err != nil {
		return Appended{}, err
	}
	l.backdateLocked(a.Arrival)
	l.retention.noteAppend(in.first, a.Assign)
	return out, nil
}

// scan checks the batches of an append. On a leader it gives them their offsets and the leader epoch. On a follower it
// leaves out those that must not be taken.
func (l *Log) scan(b []byte, a Append, logEnd int64) (incoming, error) {
	in := incoming{maxTs: batch.NoTimestamp, appendMs: batch.NoTimestamp}
	next := logEnd
	for rest := b; len(rest) > 0; {
		e, after, err := batch.NextEntry(rest)
		if errors.Is(err, batch.ErrShort) && !a.Assign {
			break
		}
		if err != nil {
			return in, &BadBatchError{l.name, err}
		}
		first := next
		if a.Assign {
			err = l.stampBatch(e, next, a.LeaderEpoch)
		} else {
			if e.LeaderEpoch() > a.LeaderEpoch { // the leader has been replaced since the follower asked
				break
			}
			first, err = l.checkCopiedBatch(e, next)
		}
		if err != nil {
			return in, err
		}
		if len(in.bytes) == 0 {
			in.first = first
			if e.TimestampType() == batch.LogAppendTime {
				in.appendMs = e.MaxTimestamp()
			}
		}
		// A leader sends from one segment, so batches that span more offsets than a segment can hold are damaged.
		if in.last = e.LastOffset(); in.last-in.first > batch.MaxSpan {
			return in, &BadBatchError{l.name, fmt.Errorf("offsets %d to %d do not fit into one segment", in.first, in.last)}
		}
		in.maxTs = max(in.maxTs, e.MaxTimestamp())
		next = in.last + 1
		rest = after
		in.bytes = b[:len(b)-len(rest)]
	}
	return in, nil
}

// stampBatch writes the base offset and the leader epoch into a batch that a leader appends.
func (l *Log) stampBatch(e batch.Entry, baseOffset int64, leaderEpoch int32) error {
	v2, ok := e.Batch()
	if !ok {
		return &BadBatchError{l.name, fmt.Errorf("magic %d in an append of a leader", e.Magic())}
	}
	v2.SetBaseOffset(baseOffset)
	v2.SetLeaderEpoch(leaderEpoch)
	return nil
}

// checkCopiedBatch checks the offsets and the checksum of a batch that a follower has fetched, and returns its first
// offset. That may lie beyond next, because compaction leaves gaps.
func (l *Log) checkCopiedBatch(e batch.Entry, next int64) (first int64, err error) {
	first = e.LastOffset() // the header of a message set v0 or v1 has only this offset
	if v2, ok := e.Batch(); ok {
		first = v2.BaseOffset()
	}
	if first < next || e.LastOffset() < first {
		return 0, &UnexpectedOffsetError{Name: l.name, First: first, Last: e.LastOffset(), Expected: next}
	}
	if !e.CheckCRC() {
		corrupt := &batch.CorruptError{Offset: first, Reason: "stored CRC does not match the bytes"}
		return 0, &BadBatchError{l.name, corrupt}
	}
	return first, nil
}

// writeLocked writes the batches to the active segment, updates the producers and the leader epochs, and publishes the
// new log end. It syncs nothing.
func (l *Log) writeLocked(in *incoming, a Append) error {
	v := &l.draft
	seg := v.active()
	if err := l.appendToSegmentLocked(seg, in, a); err != nil {
		return l.diskLocked("append", err)
	}
	if err := l.producers.applyLocked(in.bytes, seg); err != nil {
		return l.undoAppendLocked(in, err)
	}
	if v.activeEnd == 0 {
		l.noteBoundaryLocked(in.bytes)
	}
	l.epochs.noteBatches(in.bytes, v.logEnd)
	l.noteMarkers(in.bytes, in.last+1)
	l.keepLocked(in.bytes)
	v.logEnd = in.last + 1
	v.activeEnd = seg.Size()
	v.written += int64(len(in.bytes))
	l.publishLocked()
	return nil
}

// undoAppendLocked removes batches that were written, but whose entry in the transaction index has failed, so that the
// log is as before. If that fails too, the log is unusable until it is opened again.
func (l *Log) undoAppendLocked(in *incoming, cause error) error {
	defer l.beginCritical()()
	v := &l.draft
	_, err := v.active().TruncateTo(in.first)
	if err == nil {
		// A power cut must not bring the batches back. Later records may be durable only in the journal, and a replay
		// would not write them over intact batches.
		err = v.active().FlushRecords()
	}
	if err == nil {
		err = l.producers.restoreLocked(v.segments, v.logStart, in.last+1, v.logEnd)
	}
	if err != nil {
		return l.failLocked("append", errors.Join(cause, err))
	}
	l.publishLocked()
	return l.diskLocked("append", cause)
}
