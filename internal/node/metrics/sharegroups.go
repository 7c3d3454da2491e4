package metrics

// ShareGroups counts the share groups of a coordinator in each state, and the rebalances that they began.
type ShareGroups struct {
	Empty      int
	Stable     int
	Rebalances int64
}

func (e emitter) shareGroups(g ShareGroups) {
	e.gauge(groupServer+"group_count", int64(g.Empty+g.Stable), "share")
	e.gauge(groupServer+"share_group_count", int64(g.Empty), "Empty")
	e.gauge(groupServer+"share_group_count", int64(g.Stable), "Stable")
	e.counter(groupServer+"share_group_rebalance_count", g.Rebalances)
}
