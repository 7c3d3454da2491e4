package partition

import "weir/internal/common/base/invariant"

// Settled reports whether the replica needs no ISR checks; see isr.Leader.Settled.
func (r *Replica) Settled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.leader == nil || r.mu.leader.Settled()
}

// Relist takes note that the owner has dropped the replica from its list. Options.Unsettled is called again, at once if the
// replica is not settled.
func (r *Replica) Relist() {
	r.mu.Lock()
	r.mu.listed = false
	r.unlockChanged()
}

// unlockChanged releases mu after the leader's state may have changed. It first calls Options.Unsettled if the replica
// now needs ISR checks.
func (r *Replica) unlockChanged() {
	if r.mu.leader == nil {
		invariant.Check(len(r.mu.waits) == 0, "%s: writes wait at a replica that does not lead", r)
	}
	if !r.mu.listed && r.unsettled != nil && r.mu.leader != nil && !r.mu.leader.Settled() {
		r.mu.listed = true
		r.unsettled(r)
	}
	r.mu.Unlock()
}
