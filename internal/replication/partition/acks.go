package partition

import (
	"time"

	"weir/internal/metadata/image"
	"weir/internal/replication/isr"
)

// A write with acks=1 is usually acknowledged as soon as it is appended. It is held in two cases: with flush.messages=1
// until the leader's fsync, and without a permit until the ISR has it. If that lasts, further writes wait before
// they are appended, so that a producer that gives up and retries stores no copies.

// stallAfter is how long a follower must lack records before writes wait without being appended.
const stallAfter = 2 * time.Second

// Permit says whether a leader is sure that it has not been replaced. Package permit implements it. No method may
// block.
type Permit interface {
	Covers(id image.PartitionID, a isr.Assignment) bool
	// IsSilent reports whether another broker has stopped fetching from this one.
	IsSilent(broker int32) bool
	// Notify calls recheck once, in another goroutine, when the result of Covers may have changed.
	Notify(recheck func())
}

// tryAcknowledge reports whether the records below end may be acknowledged with acks=1 now. The replica must lead.
func (r *Replica) tryAcknowledge(end int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tryAcknowledgeLocked(end)
}

func (r *Replica) tryAcknowledgeLocked(end int64) bool {
	if end > r.Log().CommitLimit() {
		return false
	}
	if r.permit != nil && !r.mu.leader.IsReplicated(end) {
		covered := r.checkPermitLocked()
		if !covered {
			return false
		}
	}
	r.raiseAckedEnd(end)
	return true
}

// checkPermitLocked reports whether the permit covers this leader. If not, recheckPermit will be called.
func (r *Replica) checkPermitLocked() bool {
	id := image.PartitionID{Topic: r.topicID, Partition: r.id}
	covered := r.permit.Covers(id, r.mu.leader.Assignment())
	if !covered && !r.mu.awaitsPermit {
		r.mu.awaitsPermit = true
		r.permit.Notify(r.recheckPermit)
	}
	return covered
}

func (r *Replica) recheckPermit() {
	r.mu.Lock()
	r.mu.awaitsPermit = false
	r.unlockChanged()
}

// CheckStall returns nil if a write with acks=1 may be appended now. Otherwise the write would be held for long, and
// the channel is closed when that has changed.
func (r *Replica) CheckStall() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	isStalled := r.checkStallLocked()
	if !isStalled {
		return nil
	}
	if r.mu.stallEnded == nil {
		r.mu.stallEnded = make(chan struct{})
	}
	return r.mu.stallEnded
}

func (r *Replica) checkStallLocked() bool {
	if r.permit == nil || r.mu.leader == nil {
		return false
	}
	if !r.mu.leader.HasStuckFollower(r.clock.Now(), stallAfter, r.permit.IsSilent) {
		return false
	}
	return !r.checkPermitLocked()
}

// releaseStalledLocked wakes the writes that wait to be appended, once they may be.
func (r *Replica) releaseStalledLocked() {
	if r.mu.stallEnded == nil {
		return
	}
	isStalled := r.checkStallLocked()
	if !isStalled {
		close(r.mu.stallEnded)
		r.mu.stallEnded = nil
	}
}

// releaseHeldLocked completes the held writes that may be acknowledged by now.
func (r *Replica) releaseHeldLocked() {
	for len(r.mu.held) > 0 {
		acknowledged := r.tryAcknowledgeLocked(r.mu.held[0].until)
		if !acknowledged {
			return
		}
		r.mu.held.pop().decide(nil)
	}
}

// HasUnreplicatedAcks reports whether this leader has acknowledged records that a possible successor lacks.
// It takes no lock.
func (r *Replica) HasUnreplicatedAcks() bool {
	return r.status.Load().Leading && r.ackedEnd.Load() > max(r.replicatedEnd.Load(), 0)
}

func (r *Replica) raiseAckedEnd(end int64) {
	for {
		if old := r.ackedEnd.Load(); old >= end || r.ackedEnd.CompareAndSwap(old, end) {
			return
		}
	}
}

// ForgetAcked forgets the acks=1 records from an offset on, which a follower has removed.
// It returns the last one's offset, if any.
func (r *Replica) ForgetAcked(from int64) (last int64, found bool) {
	end := r.ackedEnd.Load()
	return end - 1, end > from && r.ackedEnd.CompareAndSwap(end, from)
}
