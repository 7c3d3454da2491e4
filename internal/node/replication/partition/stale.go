package partition

import (
	"errors"
	"math"
	"time"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

// Compaction removes a tombstone or a transaction marker delete.retention.ms after the records that it ends. A follower that
// holds those records and misses it would serve deleted keys and aborted records, or keep a transaction open forever.
// Two rules prevent that:
//
//   - A leader keeps what a follower of its epoch has yet to fetch. That protects a follower that began empty in this epoch,
//     or has caught up in it.
//   - Any other follower fetches its whole log again when it meets compacted offsets, unless its last record is so young that
//     nothing after it can have been removed yet.

// clockSlack allows for differences between the brokers' clocks.
const clockSlack = time.Hour

// logOwner is a Replica as its log sees it.
type logOwner struct{ *Replica }

// Follows implements storage.Replica.
func (o logOwner) Follows() bool { return !o.status.Load().Leading }

// Fetched implements storage.Replica.
func (o logOwner) Fetched() int64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.mu.leader == nil {
		return math.MaxInt64
	}
	return o.mu.leader.SlowestFetch()
}

// mayLackDeletions reports whether the fetched records skip offsets that may have held a tombstone or marker for this log.
func (r *Replica) mayLackDeletions(log *storage.Log, q FollowerAppend) bool {
	if r.protectedIn.Load() == q.LeaderEpoch {
		return false
	}
	o := log.Offsets()
	if o.LogStart == o.LogEnd && !hasOpenTransaction(o) || r.keepsUpWithCopy(o, q) {
		r.protectedIn.Store(q.LeaderEpoch)
		return false
	}
	before, gap := findGap(q.Records, o.LogEnd, q.LeaderEpoch)
	if !gap {
		return false
	}
	nowMs := r.clock.Now().UnixMilli()
	if before != nil {
		return !isRecent(before.MaxTimestamp(), nowMs, log.Config())
	}
	lastMs, err := log.Local().LastTimestamp()
	return err != nil || !isRecent(lastMs, nowMs, log.Config()) // an unreadable batch is not known to be recent
}

// keepsUpWithCopy reports whether the gaps ahead of a copied log's follower are the source's, which are usual and come with old
// timestamps. Only committed records are compacted here. A member of the ISR has those of earlier epochs, and within an epoch the
// high watermark does not fall.
func (r *Replica) keepsUpWithCopy(o storage.Offsets, q FollowerAppend) bool {
	return r.Gate() != nil && o.LogEnd >= q.HighWatermark && r.inISR != nil && r.inISR(r, q.LeaderEpoch)
}

func hasOpenTransaction(o storage.Offsets) bool { return o.FirstUnstable >= 0 }

// noteCaughtUp notes a follower that is past everything that its leader had compacted before their first fetch. The leader's
// high watermark alone does not show that, because it is too low after a restart.
func (r *Replica) noteCaughtUp(log *storage.Log, q FollowerAppend) {
	if r.protectedIn.Load() == q.LeaderEpoch || log.LogEnd() < q.HighWatermark {
		return
	}
	if epoch, _ := log.LatestEpoch(); epoch == q.LeaderEpoch || len(q.Records) == 0 {
		r.protectedIn.Store(q.LeaderEpoch)
	}
}

// findGap reports whether the batches that a follower would append lack an offset from next on. before is the batch in front
// of the first gap, or nil if there is none.
func findGap(records []byte, next int64, leaderEpoch int32) (before batch.Entry, found bool) {
	for {
		e, rest, err := batch.NextEntry(records)
		if err != nil || e.LeaderEpoch() > leaderEpoch {
			return nil, false
		}
		if b, ok := e.Batch(); ok && (b.BaseOffset() > next || int64(b.Count()) <= b.LastOffset()-b.BaseOffset()) {
			return before, e.CheckCRC() // the append refuses a damaged batch
		}
		before, records, next = e, rest, e.LastOffset()+1
	}
}

// isRecent reports whether a batch with this timestamp was certainly appended less than delete.retention.ms ago. A producer
// may have put the timestamp up to message.timestamp.after.max.ms into the future.
func isRecent(timestampMs, nowMs int64, c *config.Topic) bool {
	if timestampMs < 0 || c.TimestampAfterMaxMs >= c.DeleteRetentionMs {
		return false
	}
	age, slack := nowMs-timestampMs, clockSlack.Milliseconds()
	return -age-slack <= c.TimestampAfterMaxMs && max(age, 0) < c.DeleteRetentionMs-c.TimestampAfterMaxMs-slack
}

// refetchStale is refetch for a follower that has met a gap. One that could be elected keeps its log and refuses the records.
func (r *Replica) refetchStale(log *storage.Log, q FollowerAppend) error {
	if r.allowRefetch != nil && !r.allowRefetch(r, log.LogEnd() < q.HighWatermark) {
		return &storage.BadBatchError{Name: r.String(), Err: errors.New("it skips offsets, and this replica cannot start over while it could be elected")}
	}
	return r.refetch(log, q.LogStart)
}

// refetch empties the log, so that all of it is fetched again from start on.
func (r *Replica) refetch(log *storage.Log, start int64) error {
	start = max(start, log.LogStart())
	if err := r.keep(log, start, true); err != nil {
		return err
	}
	return log.RestartAt(start)
}
