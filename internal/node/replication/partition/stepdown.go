package partition

import (
	"container/heap"
	"slices"

	"weir/internal/node/storage"
)

// The writes that wait for their commit when a leader is replaced may be in its successor's log. An error would make a
// producer without idempotence store them again, so they stay undecided until the owner has asked the successor.
// They no longer depend on this replica's log, which may be truncated or deleted meanwhile.

// StepDown is Follow for a leader that is replaced as planned. It does nothing unless the replica leads. The caller
// must end the undecided writes, with DecideWrites or RefuseUndecidedWrites.
func (r *Replica) StepDown(successor, leaderEpoch, partitionEpoch int32) {
	r.role.Lock()
	defer r.role.Unlock()
	was := r.status.Load()
	if !was.Leading || leaderEpoch <= was.LeaderEpoch {
		return
	}
	r.mu.Lock()
	for len(r.mu.waits) > 0 {
		heap.Push(&r.mu.former, r.mu.waits.pop())
	}
	r.followLocked(successor, leaderEpoch, partitionEpoch)
	r.mu.Unlock()
	r.notify(Readable)
}

// FindUndecidedEpoch returns the leader epoch of the first undecided write, if there is one.
func (r *Replica) FindUndecidedEpoch() (leaderEpoch int32, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.mu.former) == 0 {
		return None, false
	}
	return r.mu.former[0].epoch, true
}

// SuccessorLog is what a later leader has said about its log, within one leader epoch.
type SuccessorLog struct {
	Leader, LeaderEpoch int32
	// End is where the latest epoch up to AskedEpoch ends in that log.
	AskedEpoch int32
	End        storage.EpochEnd
	// LogStart was read after End.
	LogStart int64
	// HighWatermark is negative while the leader does not know it.
	HighWatermark int64
}

// DecideWrites acknowledges the undecided writes of one epoch that a later leader has committed, and refuses those
// that it lacks. Two logs that have a record of the same epoch at the same offset are equal up to it.
func (r *Replica) DecideWrites(s SuccessorLog) {
	r.mu.Lock()
	defer r.mu.Unlock()
	// A leader says that a deleted epoch ends at its log start, even if it never had that epoch.
	hasEpoch := s.End.Epoch == s.AskedEpoch && s.End.EndOffset > s.LogStart
	for _, c := range slices.Clone(r.mu.former) {
		isStored := hasEpoch && c.until <= s.End.EndOffset
		switch {
		case c.epoch != s.AskedEpoch:
		case !isStored:
			r.mu.former.remove(c)
			c.decide(r.notLeader(&Status{Leader: s.Leader, LeaderEpoch: s.LeaderEpoch}))
		case c.until <= s.HighWatermark:
			r.mu.former.remove(c)
			c.decide(nil)
		}
	}
}

// RefuseUndecidedWrites sends the producers to a leader, although that may have their records.
func (r *Replica) RefuseUndecidedWrites(leader, leaderEpoch int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.former.failAll(r.notLeader(&Status{Leader: leader, LeaderEpoch: leaderEpoch}))
}
