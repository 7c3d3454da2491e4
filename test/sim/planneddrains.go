package sim

import "time"

// runDrains drains and returns brokers while nothing fails. No record with acks=1 may be lost, and no ISR may become
// too small.
func (w *World) runDrains() {
	w.awaitCalm()
	w.hasOnlyDrains = true
	writers := []*leaderWriter{w.startLeaderWriter(0), w.startLeaderWriter(1)}
	w.drainInQuickSuccession()
	for _, writer := range writers {
		writer.stopped = true
	}
	clear(w.slow)
	w.pass(time.Second) // for the last responses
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
