package partition

import (
	"errors"

	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
)

// DeleteToHighWatermark asks DeleteRecords for everything that is committed.
const DeleteToHighWatermark int64 = -1

// Latest is the offset that ListOffsets(latest) answers to a consumer of the
// given isolation, ReadLogEnd being a follower. A ReadCopyEnd is answered by any
// replica, whatever its role: that is how tools learn how far each copy goes.
// *OffsetNotAvailableError while a new leader does not know it (KIP-207).
func (r *Replica) Latest(currentEpoch int32, i Isolation) (int64, error) {
	o := r.Log().Offsets()
	if i == ReadCopyEnd {
		// The end is read after the epoch: unclean recovery relies on no append of an earlier epoch following it.
		if have := r.status.Load().LeaderEpoch; currentEpoch != None && currentEpoch != have {
			return 0, &EpochError{Topic: r.topic, Partition: r.id, Asked: currentEpoch, Have: have}
		}
		return r.Log().LogEnd(), nil
	}
	epoch, err := r.checkRole(currentEpoch, false)
	if err != nil {
		return 0, err
	}
	if i == ReadLogEnd {
		return o.LogEnd, nil
	}
	if s := r.status.Load(); o.HighWatermark < s.EpochStart {
		return 0, &OffsetNotAvailableError{Topic: r.topic, Partition: r.id}
	}
	if err := r.leadsIn(epoch); err != nil { // else EpochStart was not this leadership's
		return 0, err
	}
	if i == ReadCommitted {
		return o.LastStable, nil
	}
	return o.HighWatermark, nil
}

// OffsetForTimestamp finds the first record whose timestamp is at least ts (ms).
// ok is false when there is none below the bound of the isolation.
func (r *Replica) OffsetForTimestamp(ts int64, currentEpoch int32, i Isolation) (t storage.TimestampOffset, ok bool, err error) {
	return r.below(currentEpoch, i, func(log *storage.Log) (storage.TimestampOffset, bool, error) {
		return log.Local().OffsetForTimestamp(ts)
	})
}

// MaxTimestamp finds the (first) record with the largest timestamp; false when
// no record has one, or it is not below the bound of the isolation.
func (r *Replica) MaxTimestamp(currentEpoch int32, i Isolation) (t storage.TimestampOffset, ok bool, err error) {
	return r.below(currentEpoch, i, func(log *storage.Log) (storage.TimestampOffset, bool, error) { return log.Local().MaxTimestamp() })
}

// below finds a record below the bound of the isolation. A new leader that does not
// know the bound yet finds what is certainly below it (KIP-207).
func (r *Replica) below(currentEpoch int32, i Isolation, find func(log *storage.Log) (storage.TimestampOffset, bool, error)) (t storage.TimestampOffset, ok bool, err error) {
	bound, err := r.Latest(currentEpoch, i)
	var notYet *OffsetNotAvailableError
	if errors.As(err, &notYet) {
		o := r.Log().Offsets()
		if bound = o.HighWatermark; i == ReadCommitted {
			bound = o.LastStable
		}
	} else if err != nil {
		return t, false, err
	}
	t, ok, failed := r.lookUp(find)
	if failed != nil {
		return t, false, failed
	}
	if ok && t.Offset < bound {
		return t, true, nil
	}
	return t, false, err
}

func (r *Replica) lookUp(find func(log *storage.Log) (storage.TimestampOffset, bool, error)) (storage.TimestampOffset, bool, error) {
	type found struct {
		t  storage.TimestampOffset
		ok bool
	}
	f, err := onLog(r, func(log *storage.Log) (found, error) {
		t, ok, err := find(log)
		return found{t, ok}, err
	})
	if err != nil {
		r.report(err)
		return storage.TimestampOffset{}, false, err
	}
	return f.t, f.ok, nil
}

// OffsetsBefore answers ListOffsets v0, see storage.Local.OffsetsBefore.
func (r *Replica) OffsetsBefore(ts int64, limit int) ([]int64, error) {
	out, err := onLog(r, func(log *storage.Log) ([]int64, error) { return log.Local().OffsetsBefore(ts, limit) })
	if err != nil {
		r.report(err)
	}
	return out, err
}

// EndOffsetForEpoch answers OffsetForLeaderEpoch (case K20).
func (r *Replica) EndOffsetForEpoch(currentEpoch, epoch int32) (storage.EpochEnd, error) {
	if err := r.CheckEpoch(currentEpoch); err != nil {
		return storage.EpochEnd{Epoch: None, EndOffset: -1}, err
	}
	return r.FindEpochEnd(epoch), nil
}

// FindEpochEnd returns where a leader epoch ends in this replica's log, whatever its role.
func (r *Replica) FindEpochEnd(epoch int32) storage.EpochEnd {
	log := r.Log()
	return hideDeleted(log.EndOffsetForEpoch(epoch), epoch, log.LogStart())
}

// IsLeaderlessIn reports whether a leader epoch is the current one, and has no leader. The log cannot change in it.
func (r *Replica) IsLeaderlessIn(epoch int32) bool {
	s := r.status.Load()
	return s.LeaderEpoch == epoch && s.Leader == None
}

// PrepareDeleteRecords requests the log start for a later DeleteRecords, and returns the offset that before stands for. Calling
// it for all partitions of a request first lets them share one checkpoint write. The errors are those of DeleteRecords.
func (r *Replica) PrepareDeleteRecords(before int64) (int64, error) {
	r.role.RLock()
	defer r.role.RUnlock()
	if err := r.CheckLeading(); err != nil {
		return 0, err
	}
	if g := r.Gate(); g != nil {
		if err := g.CheckDeletion(); err != nil {
			return 0, err
		}
	}
	log := r.Log()
	o := log.Offsets()
	if before == DeleteToHighWatermark {
		before = o.HighWatermark
	}
	if before < 0 || before > o.HighWatermark {
		return 0, &storage.OutOfRangeError{Name: r.String(), Offset: before, Start: o.LogStart, End: o.HighWatermark}
	}
	return before, log.RequestLogStart(before)
}

// DeleteRecords durably moves the log start offset to before, and returns what it is now. *storage.OutOfRangeError beyond the
// high watermark.
func (r *Replica) DeleteRecords(before int64) (logStart int64, err error) {
	if _, err := r.PrepareDeleteRecords(before); err != nil {
		return 0, err
	}
	if err := r.CommitLogStart(); err != nil {
		return 0, err
	}
	return r.Log().LogStart(), nil
}

// CommitLogStart makes a requested log start durable and applies it; see storage.Log.CommitLogStart. Neither appends nor a change
// of role wait for it. If the log moves to another directory meanwhile, the move stores the requested start.
func (r *Replica) CommitLogStart() error {
	_, err := onLog(r, func(log *storage.Log) (struct{}, error) { return struct{}{}, log.CommitLogStart() })
	if err != nil {
		r.report(err)
	}
	return err
}

// AnnounceLogStart implements storage.Replica.
func (r *Replica) AnnounceLogStart() {
	r.mu.Lock()
	if r.mu.leader != nil {
		r.mu.leader.LogStart(r.Log().LogStart())
	}
	r.mu.Unlock()
	r.notify(Readable) // fetch sessions report only partitions that have changed
}

// LowWatermark is what a DeleteRecords waits for: the lowest log start offset
// among the replicas that are alive.
func (r *Replica) LowWatermark(brokers isr.Brokers) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.leader == nil {
		return r.Log().LogStart()
	}
	return r.mu.leader.LowWatermark(brokers)
}
