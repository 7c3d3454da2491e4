package sim

import "time"

// injectBriefFaults pauses a leader and cuts it off, for less than Kafka's session timeout, while it takes writes with
// acks=1. No acknowledged record may be lost.
func (w *World) injectBriefFaults() {
	w.requireNoLoss(w.freeze)
	w.requireNoLoss(oneOf(w.random(), w.isolate, w.cutFromBrokers, w.cutWithController))
}

// startPinnedWriter starts a writer that stays with the present leader, like a client on its side of a cut.
func (w *World) startPinnedWriter() *leaderWriter {
	w.awaitCalm()
	writer := w.startLeaderWriter(w.dice.IntN(2))
	writer.pinned = true
	w.pass(500 * time.Millisecond)
	return writer
}

func (w *World) requireNoLoss(inject func(*node, time.Duration)) {
	writer := w.startPinnedWriter()
	length := w.between(500, 3000)
	inject(w.node(writer.to), length)
	w.pass(length + 200*time.Millisecond)
	writer.stopped = true
	// Unlike TCP, the simulated network does not resend a dropped fetch. Replication stalls until that times out,
	// although every ISR may be full.
	w.pass(peerTimeoutMs * time.Millisecond)
	w.awaitCalm()
	writer.requireCommitted()
}

// cutFromBrokers stops a broker's replication, while it still reaches the controllers.
func (w *World) cutFromBrokers(victim *node, d time.Duration) {
	for _, n := range w.nodes {
		w.cutBrokers(n, victim, d)
	}
}

// cutWithController separates a broker and the active controller from all other nodes.
func (w *World) cutWithController(victim *node, d time.Duration) {
	isInside := func(n *node) bool { return n == victim || n.q.Active() }
	for _, from := range w.nodes {
		for _, to := range w.nodes {
			if isInside(from) != isInside(to) {
				w.block(route{from: from.id, to: to.id}, d)
			}
		}
	}
}
