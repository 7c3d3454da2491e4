package partition

import (
	"errors"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// Place is the position from which a follower fetches.
type Place struct {
	Offset    int64 // the log's end: what to fetch next
	LastEpoch int32 // leader epoch of the record before it, None when unknown
	LogStart  int64
}

// FollowerAppend is what a leader sent.
type FollowerAppend struct {
	Records     []byte // whole batches; a cut one at the end is left out
	LeaderEpoch int32  // of the leadership they were asked in
	// The leader's.
	HighWatermark, LogStart int64
	Arrival                 storage.Arrival
}

// StartFollowing prepares the log for a leader of leaderEpoch and returns where
// to fetch from. A log that knows no leader epochs cannot be compared with the
// leader's, so it is cut to what it knows to be committed.
// *EpochError when the replica's role has changed.
func (r *Replica) StartFollowing(leaderEpoch int32) (Place, error) {
	return r.following(leaderEpoch, func(log *storage.Log) error {
		// A high watermark at the log start is what a missing checkpoint leaves: it does not show that records are uncommitted.
		if _, ok := log.LatestEpoch(); ok || log.HighWatermark() == log.LocalStart() {
			return nil
		}
		return r.truncate(log, log.HighWatermark(), 0)
	})
}

// ContinueFollowing returns where to fetch from, for a log that StartFollowing has prepared in the same leaderEpoch.
func (r *Replica) ContinueFollowing(leaderEpoch int32) (Place, error) {
	return r.following(leaderEpoch, func(*storage.Log) error { return nil })
}

// DropUnprovenStart restarts an empty log without leader epochs at offset 0. No leader can tell whether its start belongs to a
// history that an unclean election has dropped. It is for a follower that no clean election can choose.
func (r *Replica) DropUnprovenStart(leaderEpoch int32) (Place, error) {
	return r.following(leaderEpoch, func(log *storage.Log) error {
		if _, known := log.LatestEpoch(); known || log.LogEnd() == 0 || log.LocalStart() < log.LogEnd() {
			return nil
		}
		return log.RestartAt(0)
	})
}

// following calls f with the log of a replica that follows in leaderEpoch, and returns where to fetch from. It holds
// role for reading, so that the replica cannot become the leader meanwhile.
func (r *Replica) following(leaderEpoch int32, f func(*storage.Log) error) (at Place, err error) {
	r.role.RLock()
	if err = r.followsLocked(leaderEpoch); err == nil {
		err = f(r.Log())
	}
	if err == nil {
		at = r.Place()
	}
	r.role.RUnlock()
	if err != nil {
		r.report(err) // the owner may retire the replica, which takes role
		return Place{}, err
	}
	return at, nil
}

// AppendAsFollower appends what the leader has sent, and does not sync it. The caller must not fetch while the log
// reports AwaitsFlush; see SyncAll.
//
// It also takes over the leader's high watermark, as far as the log reaches, and requests the leader's log start, which
// takes effect with CommitLogStart. It does both even if the disk is too full for the records, since a higher log start
// is what frees a follower's disk.
//
// The error is an *EpochError if the replica's role has changed, or comes from package storage.
func (r *Replica) AppendAsFollower(q FollowerAppend) (Place, error) {
	return r.following(q.LeaderEpoch, func(log *storage.Log) error {
		r.leaderStart.Store(q.LogStart)
		r.leaderCommitted.Store(q.HighWatermark)
		if err := r.followDeletedTransactions(log, q); err != nil {
			return err
		}
		if r.mayLackDeletions(log, q) {
			return r.refetchStale(log, q)
		}
		logStart := max(q.LogStart, log.LogStart())
		err := r.appendFetched(log, q)
		if base, ok := startsInsideBatch(err, logStart); ok {
			if err = log.RestartAt(base); err == nil {
				err = r.appendFetched(log, q)
			}
		}
		if err == nil {
			r.noteCaughtUp(log, q)
		} else if !storage.Transient(err) {
			return err
		}
		if err := followOffsets(log, q.HighWatermark, logStart); err != nil {
			return err
		}
		r.notify(Readable)
		return err
	})
}

// LeaderLogStart returns where the log of a follower's leader starts, once that leader has responded.
func (r *Replica) LeaderLogStart() (offset int64, known bool) {
	offset = r.leaderStart.Load()
	return offset, offset >= 0 && !r.Status().Leading
}

// followOffsets takes over a high watermark and requests a log start, as far as the log reaches.
func followOffsets(log *storage.Log, highWatermark, logStart int64) error {
	before := log.Offsets()
	if hw := min(highWatermark, before.LogEnd); hw > before.HighWatermark {
		log.SetHighWatermark(hw)
	}
	if start := min(logStart, log.HighWatermark()); start > before.LogStart {
		return log.RequestLogStart(start)
	}
	return nil
}

// startsInsideBatch reports whether an append failed because the log ends inside the batch and holds nothing at or above
// logStart, which DeleteRecords may put at any offset. Batches are copied whole, so the log has to restart at base.
func startsInsideBatch(err error, logStart int64) (base int64, ok bool) {
	if err == nil {
		return 0, false
	}
	var overlap *storage.UnexpectedOffsetError
	if !errors.As(err, &overlap) {
		return 0, false
	}
	return overlap.First, overlap.Expected <= min(logStart, overlap.Last) && overlap.First < overlap.Expected
}

func (r *Replica) appendFetched(log *storage.Log, q FollowerAppend) error {
	if err := r.checkHole(log, q); err != nil {
		return err
	}
	r.noteCutBatch(log, q)
	for rest := q.Records; len(rest) > 0; {
		n := fit(rest, int(log.Config().SegmentBytes))
		_, err := log.Append(rest[:n], storage.Append{
			LeaderEpoch: q.LeaderEpoch, Origin: producer.OriginReplication, TxnVersion: -1, DeferSync: true,
			Arrival: q.Arrival,
		})
		if err != nil {
			return err
		}
		r.stats.ReplicationBytesIn.Add(int64(n))
		rest = rest[n:]
	}
	return nil
}

// fit returns the length of the longest run of whole batches at the start of raw that is within limit. The first batch
// counts even if it is larger. If that batch is cut, fit returns all of raw, and the append leaves it out.
func fit(raw []byte, limit int) int {
	if len(raw) <= limit {
		return len(raw)
	}
	n := 0
	for n < len(raw) {
		e, _, err := batch.NextEntry(raw[n:])
		if err != nil || n > 0 && n+e.Len() > limit {
			break
		}
		n += e.Len()
	}
	if n == 0 {
		return len(raw)
	}
	return n
}

// TruncateToLeader cuts the log to where it agrees with the leader's (KIP-101, KIP-595). end is the leader's response:
// the last epoch that both logs may share, and where that ends in the leader's log. If this log does not know that
// epoch, the cut is a guess, which the next fetch corrects. lost counts the removed records that this replica knew to
// be committed, which is zero except after an unclean election.
func (r *Replica) TruncateToLeader(leaderEpoch int32, end storage.EpochEnd, leaderStart int64) (at Place, lost int64, err error) {
	return r.cut(leaderEpoch, func(log *storage.Log) error {
		to := min(end.EndOffset, log.LogEnd())
		if ours := log.EndOffsetForEpoch(end.Epoch); end.Epoch != None && ours.EndOffset >= 0 {
			to = min(ours.EndOffset, log.LogEnd())
			if ours.Epoch == end.Epoch {
				to = min(to, end.EndOffset)
			}
		}
		// Apache Kafka forgets the epochs below its log start, so logs that differ there may have diverged earlier.
		if to >= 0 && to < leaderStart || to == leaderStart && to < log.LogEnd() && log.LogStart() < to {
			if err := r.keep(log, to, false); err != nil {
				return err
			}
			return log.RestartAt(leaderStart)
		}
		return r.truncate(log, to, max(leaderStart, 0))
	})
}

// TruncateTo cuts the log to offset, where the leader's ends.
func (r *Replica) TruncateTo(leaderEpoch int32, offset int64) (at Place, lost int64, err error) {
	return r.cut(leaderEpoch, func(log *storage.Log) error {
		return r.truncate(log, offset, 0)
	})
}

// StartAt empties the log and lets it begin at offset, where the leader's does:
// the leader no longer has what would come next here.
func (r *Replica) StartAt(leaderEpoch int32, offset int64) (at Place, lost int64, err error) {
	return r.cut(leaderEpoch, func(log *storage.Log) error { return log.RestartAt(offset) })
}

// keep gives the owner the chance to copy the records from an offset on, which are about to be removed.
func (r *Replica) keep(log *storage.Log, from int64, refetch bool) error {
	if r.truncating == nil || max(from, log.LocalStart()) >= log.LogEnd() {
		return nil
	}
	return r.truncating(r, from, refetch)
}

// truncate cuts the log once the owner has had the chance to copy what is removed. A cut below the log start takes that start
// with it, so the log restarts at leaderStart: as leader it would otherwise make the others delete what they hold below the cut.
// If leaderStart is unknown, 0 will do, since the next fetch is then out of range.
func (r *Replica) truncate(log *storage.Log, to, leaderStart int64) error {
	if err := r.keep(log, to, false); err != nil {
		return err
	}
	if to >= 0 && to < log.LogStart() {
		return log.RestartAt(min(to, leaderStart))
	}
	_, err := log.Truncate(to)
	return err
}

// cut runs a truncation.
func (r *Replica) cut(leaderEpoch int32, f func(*storage.Log) error) (at Place, lost int64, err error) {
	at, err = r.following(leaderEpoch, func(log *storage.Log) error {
		hw := log.HighWatermark()
		if err := f(log); err != nil {
			return err
		}
		lost = max(hw-log.LogEnd(), 0)
		defer r.notify(Readable)
		if lost > 0 && log.Config().CleanupCompact { // the lost records may have replaced values that the leader still has
			return r.refetch(log, log.LogStart())
		}
		return nil
	})
	return at, lost, err
}

// followsLocked checks that the replica still follows in this leader epoch; role
// is read-held.
func (r *Replica) followsLocked(leaderEpoch int32) error {
	s := r.status.Load()
	if s.Leading || s.Leader == None || s.LeaderEpoch != leaderEpoch { // None: also one that has retired
		return &EpochError{Topic: r.topic, Partition: r.id, Asked: leaderEpoch, Have: s.LeaderEpoch}
	}
	return nil
}

// Place returns the position from which the replica would fetch.
func (r *Replica) Place() Place {
	log := r.Log()
	epoch, ok := log.LatestEpoch()
	if !ok {
		epoch = None
	}
	o := log.Offsets()
	return Place{Offset: o.LogEnd, LastEpoch: epoch, LogStart: log.DurableLogStart()}
}

// SetTakingOver marks a follower that has been elected, and fetches its predecessor's last records before it leads.
func (r *Replica) SetTakingOver(on bool) { r.takingOver.Store(on) }

// TakingOver returns the mark of SetTakingOver.
func (r *Replica) TakingOver() bool { return r.takingOver.Load() }
