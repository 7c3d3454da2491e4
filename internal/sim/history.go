package sim

import "time"

// replaceVoter gives one voter of a healthy cluster an empty disk. It has to get everything back from the others.
func (w *World) replaceVoter() {
	n := w.nodes[w.dice.IntN(voters)]
	n.kill(true)
	w.run(w.clock.Now().Add(recoveryTimeout), func() bool { // until the other two have committed without it
		b, ok := w.check.meta.image.Broker(n.id)
		return ok && b.Fenced
	})
	w.count.Wipes++
	w.must(n.format())
	n.restartIn(time.Millisecond)
	w.finish()
}
