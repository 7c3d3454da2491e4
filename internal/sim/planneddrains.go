package sim

import "time"

// With Settings.Backlog, a fetch carries at most backlogFetchBytes, and a round trip on the slow link takes 100 ms.
// Copying backlogBatches then takes about 8 s, whereas a transfer gives up after 5 s.
const (
	backlogFetchBytes = 400
	backlogDelay      = 50 * time.Millisecond
	backlogBatches    = 400
)

// runDrains drains and returns brokers while nothing fails. No record with acks=1 may be lost, and no ISR may become
// too small.
func (w *World) runDrains() {
	w.awaitCalm()
	w.hasOnlyDrains = true
	writers := []*leaderWriter{w.startLeaderWriter(0)}
	if w.set.Backlog {
		w.drainBehindBacklog(writers[0])
	} else {
		writers = append(writers, w.startLeaderWriter(1))
		w.drainInQuickSuccession()
	}
	for _, writer := range writers {
		writer.stopped = true
	}
	clear(w.slow)
	w.awaitAcksCommitted(writers)
	for _, writer := range writers {
		writer.requireCommitted()
	}
	w.hasOnlyDrains = false
	w.outlastDrains()
}

func (w *World) drainInQuickSuccession() {
	for range 3 {
		w.slowSomeLinks()
		for range 1 + w.dice.IntN(3) {
			w.requestDrains(w.chooseDrains(w.dice.IntN(w.set.Drains + 1)))
			w.pass(w.between(0, 300))
		}
		w.setDrains(w.chooseDrains(w.set.Drains))
		t := oneOf(w.random(), w.check.parts[:2]...)
		if w.oneIn(2) {
			w.reassign(t, w.set.replicas()-1)
			w.pass(requestMs * time.Millisecond)
			w.awaitDrainsObeyed()
		}
		w.moveLeader(t)
		w.pass(requestMs * time.Millisecond)
		w.awaitDrainsObeyed()
	}
}

// drainBehindBacklog drains a leader that has acknowledged more than a transfer could copy.
func (w *World) drainBehindBacklog(writer *leaderWriter) {
	leader := w.node(writer.truth.newest.Leader)
	w.slowLinksOf(leader, "", backlogDelay)
	hasBacklog := func() bool { return writer.countUncommitted() >= backlogBatches }
	if !w.await(hasBacklog, "a slow link causes no backlog") {
		return
	}
	w.setDrains([]int32{leader.id})
	w.awaitDrainsObeyed()
	writer.stopped = true
	w.pass(6 * time.Second) // for a transfer that has begun too early to give up
	w.count.Backlogs++
}

// awaitAcksCommitted waits until each partition is committed as far as its writer's acknowledgements reach.
func (w *World) awaitAcksCommitted(writers []*leaderWriter) {
	w.pass(time.Second) // for the last responses
	for _, writer := range writers {
		w.run(w.clock.Now().Add(recoveryTimeout), func() bool { return writer.countUncommitted() <= 0 })
	}
}

// countUncommitted returns how far the last acknowledged record is ahead of the committed ones.
func (p *leaderWriter) countUncommitted() int64 {
	if len(p.acked) == 0 {
		return 0
	}
	return p.acked[len(p.acked)-1].offset + 1 - p.truth.end()
}
