package controller

import (
	"slices"

	"weir/internal/metadata/balance"
)

// spaceRetry repeats a plan that lacked disk space, because no event says that a disk has space again.
type spaceRetry struct {
	full  []int32 // the brokers that could not take their share; none: there is nothing to retry
	dueMs int64
	isDue bool
}

// scheduleRetry follows each plan that evens out the cluster.
func (b *balanceStep) scheduleRetry(plan balance.Plan) {
	b.retry = spaceRetry{full: plan.Full, dueMs: b.nowMs + restWindows*max(b.o.StallMs, b.o.SettleMs)}
}

// beginRetry makes a plan due when its time has come.
func (b *balanceStep) beginRetry() {
	if len(b.retry.full) > 0 && !b.retry.isDue && b.nowMs >= b.retry.dueMs {
		b.retry.isDue = true
		b.traffic = nil // a stuck replacement keeps an old sample
	}
}

// hasFoundSpace reports whether a plan gives a replica to a broker that was full. Any other retry is discarded, or one
// full disk would make the balancer chase the sizes and traffic of the other brokers forever.
func (r spaceRetry) hasFoundSpace(plan balance.Plan) bool {
	wasFull := func(id int32) bool { return slices.Contains(r.full, id) }
	fills := func(m balance.Move) bool { return slices.ContainsFunc(m.Adding(), wasFull) }
	return slices.ContainsFunc(plan.Moves, fills)
}
