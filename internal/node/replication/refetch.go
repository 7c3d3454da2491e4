package replication

import (
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
)

// allowRefetch reports whether a stale follower may empty its log now. If not, the reasons that it adds lead to that.
func (l *ledger) allowRefetch(r *partition.Replica, lagging bool) (allowed bool) {
	l.updateOpen(r, func(s *state) {
		img := l.m.image.Load()
		p := img.Partition(replicaKey(r))
		if p == nil {
			return
		}
		s.staleEpoch = p.LeaderEpoch
		if s.set(fitness.Stale|fitness.Lagging, fitness.Stale); lagging {
			s.reasons |= fitness.Lagging
		}
		var after fitness.Reasons
		if after, allowed = fitness.Refetch(l.facts(img, p, s)); allowed {
			s.reasons = after
		}
	})
	return allowed
}
