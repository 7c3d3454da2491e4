package sim

import (
	"slices"
	"time"

	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/slowness"
)

// The first wait of an automatic drain, in runs with the simulation's timeouts and with the product's.
const recoveredMs, scriptedRecoveredMs = 300, 2000

// slowLinksOf delays what a node exchanges with the others, until the returned function is called. The kind of lane is
// copyKind, or empty for all.
func (w *World) slowLinksOf(n *node, kind string, delay time.Duration) (restore func()) {
	n.logger.Info("- slow links", "kind", kind, "delay", delay)
	var routes []route
	for _, o := range w.nodes {
		if o != n {
			routes = append(routes, route{n.id, o.id, kind}, route{o.id, n.id, kind})
		}
	}
	for _, r := range routes {
		w.slow[r] = delay
	}
	return func() {
		for _, r := range routes {
			delete(w.slow, r)
		}
	}
}

// sickenSometimes makes one broker after another slow while faults last.
func (w *World) sickenSometimes() {
	if w.healed {
		return
	}
	// With these timeouts, a broker whose heartbeats are slow too is often fenced instead.
	restore := w.slowLinksOf(w.anyNode(), oneOf(w.random(), "", copyKind, copyKind, copyKind), w.between(15, 30))
	w.after(w.between(1000, 2500), func() {
		if !w.healed {
			restore()
			w.sickenSometimes()
		}
	})
}

// sicken slows a broker's links or its disk, but too little for a handover.
func (w *World) sicken(n *node) (restore func()) {
	if w.oneIn(2) {
		return n.slowDown(n.volumes[0], w.between(80, 150))
	}
	return w.slowLinksOf(n, "", w.between(40, 80))
}

// injectSickness requires a verdict on a slow broker. With automatic draining, that broker is drained once, for as
// long as it is slow. Then another one falls sick before the first has returned.
func (w *World) injectSickness() {
	const verdictWithin = 10 * time.Second
	w.awaitCalm()
	w.pass(2 * time.Second) // for the leaders to measure the healthy brokers
	victim := w.chooseComparable()
	w.hasOnlyDrains = true
	restore := w.sicken(victim)
	if !w.poll(verdictWithin, func() bool { return w.isFoundSlow(victim.id) }) {
		w.fail("node %d is not found slow within %v: %s", victim.id, verdictWithin, w.illness())
	}
	if w.set.AutoDrain {
		w.requireLastingDrain(victim)
	} else {
		w.pass(3 * time.Second) // in which checkDrainRecord must see no drain
	}
	restore()
	if w.set.AutoDrain && w.set.Nodes > voters { // a verdict needs two leaders besides these two
		next := w.node(victim.id%int32(w.set.Nodes) + 1)
		restore = w.sicken(next)
		w.run(w.clock.Now().Add(verdictWithin), func() bool { return w.isDrained(next.id) })
		restore()
	}
	w.awaitRecovery()
}

// chooseComparable returns a broker that follows two leaders, each of which has another follower to compare it with.
func (w *World) chooseComparable() *node {
	candidates := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool {
		leaders := map[int32]bool{}
		for _, t := range w.check.parts {
			if p := t.newest; p.Leader != n.id && slices.Contains(p.Replicas, n.id) {
				leaders[p.Leader] = true
			}
		}
		return len(leaders) < 2
	})
	return oneOf(w.random(), candidates...)
}

// isFoundSlow draws the verdict as the doctor does.
func (w *World) isFoundSlow(id int32) bool {
	summaries := map[int32]slowness.Summary{}
	for _, n := range w.nodes {
		summaries[n.id] = n.watchdog.Slowness().Summarize()
	}
	return slices.ContainsFunc(slowness.FindSlow(summaries), func(v slowness.Verdict) bool { return v.Broker == id })
}

func (w *World) requireLastingDrain(victim *node) {
	isDrained := func() bool { return w.isDrained(victim.id) }
	if !w.await(isDrained, "a slow broker is not drained") {
		return
	}
	w.awaitDrainsObeyed()
	w.requireCommits(4 * scriptedRecoveredMs * time.Millisecond)
	if !isDrained() || w.count.AutomaticDrains > 1 {
		w.fail("node %d has not stayed drained while it was slow: %d drains", victim.id, w.count.AutomaticDrains)
	}
}

// awaitRecovery requires automatic drains to end once no broker is slow.
func (w *World) awaitRecovery() {
	if !w.set.AutoDrain {
		return
	}
	hasRecovered := func() bool {
		isSlow := slices.ContainsFunc(w.nodes, func(n *node) bool { return !n.serving() || w.isFoundSlow(n.id) })
		return !isSlow && len(w.listDrained(drain.Automatic)) == 0
	}
	if !w.poll(recoveryTimeout, hasRecovered) {
		w.fail("a verdict or an automatic drain has not ended after %v: %s", recoveryTimeout, w.illness())
	}
}
