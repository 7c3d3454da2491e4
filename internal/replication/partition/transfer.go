package partition

import (
	"slices"
	"sync/atomic"
)

// tail is the end of a former leader's log, which its successor may lack although it was acknowledged with acks=1.
// The successor may still fetch it in the old leader epoch. That ends before the log changes in a later one.
type tail struct {
	successor   int32
	leaderEpoch int32
	end         int64
	fetched     atomic.Int64 // the offset of the successor's last fetch
}

// TransferTo is Follow for a leader that is replaced as planned. It does nothing unless the replica leads.
func (r *Replica) TransferTo(successor, leaderEpoch, partitionEpoch int32) {
	r.role.Lock()
	defer r.role.Unlock()
	was := r.status.Load()
	if !was.Leading || leaderEpoch <= was.LeaderEpoch {
		return
	}
	r.mu.Lock()
	end := max(r.ackedEnd.Load(), was.EpochStart) // an earlier leader may have acknowledged what this one inherited
	end = min(end, r.Log().LogEnd())
	if end > r.mu.leader.HighWatermark() && !slices.Contains(r.mu.leader.Holders(end), successor) {
		// This comes before the new status, so that no fetch of the successor is refused in between.
		r.tail.Store(&tail{successor: successor, leaderEpoch: was.LeaderEpoch, end: end})
	}
	r.followLocked(successor, leaderEpoch, partitionEpoch)
	r.mu.Unlock()
	r.notify(Readable)
}

// PendingTail reports whether a successor has yet to fetch acknowledged records, and how far it has come.
func (r *Replica) PendingTail() (successor int32, fetched int64, pending bool) {
	t := r.tail.Load()
	if t == nil {
		return None, 0, false
	}
	return t.successor, t.fetched.Load(), true
}

// TailEpoch returns the leader epoch in which a successor has yet to fetch.
func (r *Replica) TailEpoch() (leaderEpoch int32, pending bool) {
	t := r.tail.Load()
	if t == nil {
		return None, false
	}
	return t.leaderEpoch, true
}

// DropTail stops serving the successor, and reports whether that had yet to fetch.
func (r *Replica) DropTail() bool { return r.tail.Swap(nil) != nil }

// ServesTail reports whether a follower may still fetch in a leader epoch that has ended.
func (r *Replica) ServesTail(follower, leaderEpoch int32) bool {
	return r.tail.Load().isFor(follower, leaderEpoch)
}

func (t *tail) isFor(follower, leaderEpoch int32) bool {
	return t != nil && t.successor == follower && t.leaderEpoch == leaderEpoch
}

// ReadForFollower is Read, except that a successor is refused only when it has every acknowledged record.
func (r *Replica) ReadForFollower(follower int32, q ReadRequest) (Read, error) {
	epoch, refusal := r.checkRole(q.CurrentLeaderEpoch, false)
	if refusal == nil {
		return r.readInEpoch(epoch, q)
	}
	t := r.tail.Load()
	if !t.isFor(follower, q.CurrentLeaderEpoch) {
		return Read{}, refusal
	}
	got, err := r.readInEpoch(t.leaderEpoch, q)
	t.fetched.Store(q.Offset)
	complete := got.Diverging == nil && q.Offset >= t.end
	if err != nil || complete {
		r.tail.CompareAndSwap(t, nil)
	}
	if r.tail.Load() != t { // also if the log has changed during the read
		got.Release()
		return Read{}, refusal
	}
	return got, nil
}

// SetTakingOver marks a follower that has been elected, and fetches its predecessor's last records before it leads.
func (r *Replica) SetTakingOver(on bool) { r.takingOver.Store(on) }

// TakingOver returns the mark of SetTakingOver.
func (r *Replica) TakingOver() bool { return r.takingOver.Load() }
