package partition

import "slices"

// IsStalled reports whether the replica leads, and its commits wait for a follower that has stopped fetching.
func (r *Replica) IsStalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.leader != nil && r.mu.leader.IsStalled(r.clock.Now())
}

// FailWaitsOf ends the waits of the groups with this Owner. Their records stay in the log.
func (r *Replica) FailWaitsOf(owner any, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range slices.Clone(r.mu.waits) {
		if c.group.Owner == owner {
			r.mu.waits.remove(c)
			c.decide(err)
		}
	}
}
