package sim

import (
	"maps"
	"math"
	"slices"

	"weir/internal/node/storage"
)

// A power cut of the last complete replica may take what that replica had not flushed, and nothing else. The model is then cut
// to the next leader's log, and every check applies again.

// allAssured is ledger.assured while no committed record may be lost.
const allAssured = math.MaxInt64

// noteHeld updates how much of the model a replica is sure to hold.
func (l *ledger) noteHeld(n *node, log *storage.Log) {
	notes, p := l.notes(n), l.t.newest
	switch {
	case n.hasDeadVolume() && l.w.isSingle(): // see spendDisk
	case n.hasDeadVolume():
		notes.held = 0
	case notes.inSync:
		if notes.held = log.LogEnd(); !notes.flipped {
			l.assured = allAssured
		}
	case p.Leader >= 0 && p.Leader != n.id: // it may be fetching the log again
		notes.held = min(notes.held, log.LogEnd())
	}
}

// discountTails forgets the uncommitted records of replicas outside the ISR, since others may be committed in their place.
func (l *ledger) discountTails() {
	for _, n := range l.w.nodes {
		if notes := l.notes(n); !slices.Contains(l.t.newest.ISR, n.id) {
			notes.held = min(notes.held, l.end())
		}
	}
}

// forgetHeld notes that a node's logs are gone or replaced.
func (n *node) forgetHeld() {
	for _, l := range n.w.ledgers {
		l.notes(n).held = 0
	}
}

// notePowerCut weakens the promise if the node was the last complete replica.
func (l *ledger) notePowerCut(n *node) {
	if l.w.set.flushes(string(l.kind)) || l.kind == copiesTopic { // acknowledged means on disk
		return
	}
	notes := l.notes(n)
	if notes.held = min(notes.held, notes.flushed); l.canSpare(n) {
		return
	}
	var held int64
	for _, other := range l.nodes {
		if !other.flipped {
			held = max(held, other.held)
		}
	}
	if held < l.end() {
		l.assured = min(l.assured, held)
	}
}

// findFork returns the offset from which a log lacks the model's records.
func (l *ledger) findFork(log *storage.Log) int64 {
	fork := min(log.LogEnd(), l.end())
	for ; fork > l.first; fork-- {
		r, _ := l.at(fork - 1)
		epoch, known := log.EpochAt(fork - 1)
		wrote := func(n replicaNotes) bool { return n.wrote(fork-1, epoch) } // otherwise the epoch is a flipped bit
		if !known || epoch == r.batch.leaderEpoch || !slices.ContainsFunc(l.nodes, wrote) {
			break
		}
	}
	return fork
}

// checkWinner compares the log of a leader from outside the ISR and ELR with the model.
func (l *ledger) checkWinner(n *node, log *storage.Log) {
	w, fork := l.w, l.findFork(log)
	lost, ok := l.at(fork)
	switch {
	case !ok:
	case fork >= l.assured:
		n.logger.Info("- tail lost", "partition", l.t.name, "from", fork, "to", l.end(), "assured", l.assured)
		if start := log.LogStart(); l.remote == nil { // retention just before the cut still counted the tail
			l.allowStart(start, l.notes(n).bytes(start, l.end()), w.clock.Now())
		}
		l.loseTail(fork)
	default:
		w.fail("node %d leads %s without %v of offset %d; all below %d had to survive", n.id, l.t.name, lost, fork, min(l.assured, l.end()))
	}
	for i := range l.nodes {
		l.nodes[i].held, l.nodes[i].ledIn = min(l.nodes[i].held, fork), 0
	}
}

func (l *ledger) loseTail(fork int64) {
	w := l.w
	w.count.Events.add("lost tails in storage runs")
	if w.side != nil {
		w.side.loseTail(l, fork)
	}
	l.truncate(fork)
	if l.t.floor = fork; l.remote != nil {
		l.remote.neededBelow = min(l.remote.neededBelow, fork)
	}
	if !l.lostTail && l.kind.transactional() && !slices.Contains(w.set.Logs.Topics, statesTopic) {
		w.clients.Go(l.repeatMarkers)
	}
	l.lostTail = true
}

var repeatedMarker = allowance{name: "repeated a lost marker", perSeed: 0.05, perMirrorSeed: 0.05}

// repeatMarkers ends the transactions that a lost marker has opened again. Brokers do that only in a cluster that has
// __transaction_state.
func (l *ledger) repeatMarkers() {
	for w := l.w; !l.retired; w.pause(20, 80) {
		for _, pid := range slices.Sorted(maps.Keys(l.open)) {
			if epoch, ok := l.ended[pid]; ok && len(l.open[pid]) > 0 && !l.isMirror() {
				c := &writer{w: w, l: l, lanes: -9, next: sentBatch{pid: pid, epoch: epoch}}
				w.countAct(repeatedMarker, l.t.name)
				c.sendMarker(false)
			}
		}
	}
}

// endChecks ends a run that has met a limit of the product or of the model.
func (w *World) endChecks(why allowance) {
	if w.err == nil {
		w.count.EarlyEnds.add(why)
		w.err = errEndedEarly
	}
}
