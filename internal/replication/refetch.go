package replication

import (
	"weir/internal/replication/fitness"
	"weir/internal/replication/partition"
)

// allowRefetch reports whether a stale follower may empty its log now. If not, the reasons that it adds lead to that.
func (m *Manager) allowRefetch(r *partition.Replica, lagging bool) (allowed bool) {
	m.updateOpen(r, func(s *state) {
		img := m.image.Load()
		p := img.Partition(replicaKey(r))
		if p == nil {
			return
		}
		s.staleEpoch = p.LeaderEpoch
		if s.set(fitness.Stale|fitness.Lagging, fitness.Stale); lagging {
			s.reasons |= fitness.Lagging
		}
		var after fitness.Reasons
		if after, allowed = fitness.Refetch(m.facts(img, p, s)); allowed {
			s.reasons = after
		}
	})
	return allowed
}
