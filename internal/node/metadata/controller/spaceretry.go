package controller

import (
	"slices"

	"weir/internal/node/metadata/balance"
)

// spaceRetry repeats a plan that lacked disk space, because no event says that a disk has space again.
type spaceRetry struct {
	full  []int32 // the brokers that could not take their share; none: there is nothing to retry
	dueMs int64
	isDue bool
}

// scheduleRetry follows each plan that evens out the cluster.
func (b *balanceStep) scheduleRetry(full []int32) {
	b.spaceRetry = spaceRetry{full: full, dueMs: b.nowMs + restWindows*max(b.o.StallMs, b.o.SettleMs)}
}

// postponeRetry follows a retry that has found no space.
func (b *balanceStep) postponeRetry(out Schedule) {
	full := out.plan.Full
	if out.degraded { // the plan has left partitions out, so it may not have noticed the full brokers
		full = b.spaceRetry.full
	}
	b.scheduleRetry(full)
}

// beginRetry makes a plan due when its time has come.
func (b *balanceStep) beginRetry() {
	if len(b.spaceRetry.full) > 0 && !b.spaceRetry.isDue && b.nowMs >= b.spaceRetry.dueMs {
		b.spaceRetry.isDue = true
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
