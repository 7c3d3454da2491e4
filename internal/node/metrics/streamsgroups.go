package metrics

// StreamsGroups counts the streams groups of a coordinator in each state, and the rebalances that they began.
type StreamsGroups struct {
	Empty       int
	NotReady    int
	Assigning   int
	Reconciling int
	Stable      int
	Rebalances  int64
}

func (e emitter) streamsGroups(g StreamsGroups) {
	const byState = groupServer + "streams_group_count"
	e.gauge(groupServer+"group_count", int64(g.Empty+g.NotReady+g.Assigning+g.Reconciling+g.Stable), "streams")
	e.gauge(byState, int64(g.Empty), "Empty")
	e.gauge(byState, int64(g.NotReady), "NotReady")
	e.gauge(byState, int64(g.Assigning), "Assigning")
	e.gauge(byState, int64(g.Reconciling), "Reconciling")
	e.gauge(byState, int64(g.Stable), "Stable")
	e.counter(groupServer+"streams_group_rebalance_count", g.Rebalances)
}
