package partition

import "slices"

// IsStalled reports whether the replica leads, and its commits wait for a follower that has stopped fetching.
func (r *Replica) IsStalled() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.leader != nil && r.mu.leader.IsStalled(r.clock.Now())
}

// WatchProgress adds a wait to g that ends with the next commit, or with the leadership. It returns nil if there is
// nothing to wait for. The caller gives up with Forget.
func (r *Replica) WatchProgress(g *CommitGroup) *Commit {
	r.role.RLock()
	defer r.role.RUnlock()
	s, offsets := r.status.Load(), r.Log().Offsets()
	if !s.Leading || offsets.HighWatermark >= offsets.LogEnd {
		return nil
	}
	next := Appended{LeaderEpoch: s.LeaderEpoch}
	next.LastOffset = offsets.HighWatermark
	return r.addWait(g, next)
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
