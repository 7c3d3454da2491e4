package sim

import (
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/rng"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/controller"
)

// drawBalance turns automatic balancing on in some runs that have a spare broker.
func (s *Settings) drawBalance(d *rng.Source) {
	s.Balance = s.Nodes > voters && !s.Standing && !s.Detection.scripted() && s.Ending == "" && d.IntN(2) == 0
}

// balancerOptions are so impatient that ordinary faults move replicas.
func (s Settings) balancerOptions() controller.BalancerOptions {
	if !s.Balance {
		return controller.BalancerOptions{}
	}
	return controller.BalancerOptions{Enabled: true, IntervalMs: 40, SettleMs: 80, DeadMs: 150, StallMs: 400, Rate: balance.DefaultRate}
}

// replaceBroker requires, under load, that a dead broker is emptied and gets replicas again when it returns, although
// the controller dies during both runs.
func (w *World) replaceBroker() {
	n := w.node(voters + 1)
	filled := func() bool { return w.check.meta.image.NumReplicasOn(n.id) > 0 && !w.balancing() && w.fullISRs() }
	emptied := func() bool { return w.check.meta.image.NumReplicasOn(n.id) == 0 && !w.balancing() }
	w.poll(recoveryTimeout, filled) // in vain, if it has got only topics that are deleted by now
	w.deleteLateBulk()              // its only replica could not be moved off a dead broker
	settled := func() bool { return !w.balancing() && w.fullISRs() }
	if !w.await(settled, "balancing has not settled") {
		return
	}
	if !filled() { // a deletion starts no balancing
		w.count.Events.add("brokers that had only the deleted topics")
		return
	}
	n.kill(false)
	w.interruptBalancer()
	if !w.await(emptied, "a dead broker keeps replicas, or throttles remain") {
		return
	}
	n.restartIn(0)
	w.interruptBalancer()
	if w.await(filled, "a returned broker gets no replicas, or throttles remain") {
		w.count.Replaced++
	}
}

func (w *World) interruptBalancer() {
	if !w.await(w.balancing, "balancing does not begin") {
		return
	}
	w.run(w.clock.Now().Add(w.between(0, 120)), nil)
	// After the crash of its only in-sync replica, a partition rightly waits for the dead broker's log.
	w.awaitTwoInSync(w.check.parts)
	for _, n := range w.nodes {
		if n.up && n.q.Active() {
			n.kill(false)
			n.restartIn(w.between(0, 100))
		}
	}
}

// balancing reports whether the committed metadata holds a reassignment, a run record or a throttle.
func (w *World) balancing() bool {
	for _, values := range w.check.meta.image.ConfigResources() {
		for key := range maps.Keys(values) {
			if strings.HasPrefix(key, balance.RunRecordPrefix) || strings.Contains(key, ".throttled.") {
				return true
			}
		}
	}
	return slices.ContainsFunc(w.check.parts, func(t *truth) bool { return t.newest.IsReassigning() })
}
