package sim

import (
	"slices"
	"time"
)

// replicationLag bounds how long a record needs to reach the followers in a scripted run without slow links.
const replicationLag = 40 * time.Millisecond

// injectBriefFaults pauses a leader and cuts it off, for less than Kafka's session timeout, while it takes writes with
// acks=1. A pause may lose only the records that were on their way to the followers, and a cut also its first second.
func (w *World) injectBriefFaults() {
	w.requireLossWithin(0, w.freeze)
	w.requireLossWithin(time.Second, oneOf(w.random(), w.isolate, w.cutFromBrokers, w.cutWithController))
	w.requireWritesWithoutQuorum()
}

// startPinnedWriter starts a writer that stays with the present leader, like a client on its side of a cut.
func (w *World) startPinnedWriter() *leaderWriter {
	w.awaitCalm()
	writer := w.startLeaderWriter(w.dice.IntN(2))
	writer.pinned = true
	w.pass(500 * time.Millisecond)
	return writer
}

func (w *World) requireLossWithin(grace time.Duration, inject func(*node, time.Duration)) {
	writer := w.startPinnedWriter()
	began := w.clock.Now()
	length := w.between(500, 3000)
	inject(w.node(writer.to), length)
	w.pass(length + 200*time.Millisecond)
	writer.stopped = true
	// Unlike TCP, the simulated network does not resend a dropped fetch. Replication stalls until that times out,
	// although every ISR may be full.
	w.pass(peerTimeoutMs * time.Millisecond)
	w.awaitCalm()
	writer.acked = slices.DeleteFunc(writer.acked, func(a ackedBatch) bool {
		into := a.sentAt.Sub(began)
		return into > -replicationLag && into < grace
	})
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

// requireWritesWithoutQuorum kills all nodes but one leader, which must go on acknowledging.
func (w *World) requireWritesWithoutQuorum() {
	writer := w.startPinnedWriter()
	leader := w.node(writer.truth.newest.Leader)
	writer.to = leader.id
	for _, n := range w.nodes {
		if n != leader {
			n.kill(false)
		}
	}
	w.requireSteadyWrites(writer)
	const longerThanALease = 1600 * time.Millisecond
	w.freeze(leader, longerThanALease)
	w.pass(longerThanALease + replicationLag)
	w.requireSteadyWrites(writer)
	writer.stopped = true
}

func (w *World) requireSteadyWrites(writer *leaderWriter) {
	for range 6 {
		before := len(writer.acked)
		w.pass(300 * time.Millisecond)
		if len(writer.acked) == before {
			w.fail("%s: node %d takes no writes with acks=1 while the others are down", writer.part.name, writer.to)
		}
	}
}
