package prompt

import "time"

const (
	// ShortWait is how long a consumer's fetch waits after a recent death. A client adds the partitions that a survivor has taken over
	// only when its fetch there returns, which takes franz-go five seconds if the other partitions are idle.
	ShortWait = 200 * time.Millisecond
	// recentFor is how long clients take to find the new leaders, also behind a proxy.
	recentFor = 3 * time.Second
)

// Failover records when a broker last noticed a death. It is immutable.
type Failover struct {
	Known Brokers
	until time.Time
}

// Advance returns the successor of f, which may be nil, for a later state of the cluster.
func (f *Failover) Advance(brokers Brokers, now time.Time) *Failover {
	switch {
	case f == nil:
		return &Failover{Known: brokers}
	case len(brokers.listDeathsSince(f.Known)) > 0:
		return &Failover{brokers, now.Add(recentFor)}
	}
	return &Failover{brokers, f.until}
}

// IsRecent reports whether clients may still be moving to the new leaders.
func (f *Failover) IsRecent(now time.Time) bool { return now.Before(f.until) }
