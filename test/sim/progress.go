package sim

import (
	"time"

	"weir/internal/node/replication/partition"
)

// maxISRChanges bounds the changes of one ISR during a standing fault: each replica may leave, join and leave again.
const maxISRChanges = 9

// runawayISRChanges is far more than any run's faults cause. It ends a loop that would fill the memory.
const runawayISRChanges = 2000

// endure applies one fault to a healthy cluster under load and counts the ISR changes while it lasts.
func (w *World) endure() {
	w.awaitFullISRs()
	n, limit, length := w.anyNode(), maxISRChanges, 4*lagMs*time.Millisecond
	fault := "a one-way cut of replication"
	if w.dice.IntN(4) == 0 {
		fault, limit = "a step of the wall clocks", 0
		for _, o := range w.nodes {
			w.stepClock(o)
		}
	} else {
		inbound := w.dice.IntN(2) == 0
		for _, o := range w.nodes {
			r := route{from: n.id, to: o.id, kind: copyKind}
			if inbound {
				r.from, r.to = r.to, r.from
			}
			w.block(r, length)
		}
	}
	for _, t := range w.check.parts {
		t.isrChanges = 0
	}
	w.count.Standing++
	w.run(w.clock.Now().Add(length), nil)
	for _, t := range w.check.parts {
		if t.isrChanges > limit {
			w.fail("%s: %d ISR changes within %v of %s, at most %d are allowed", t.name, t.isrChanges, length, fault, limit)
		}
	}
}

// awaitFullISRs requires every ISR to become full while the producers keep writing.
func (w *World) awaitFullISRs() {
	w.await(w.fullISRs, "not every ISR is full under load")
}

func (w *World) fullISRs() bool {
	for _, t := range w.check.parts {
		if len(t.newest.ISR) < len(t.newest.Replicas) {
			return false
		}
	}
	for _, n := range w.nodes {
		if !n.serving() {
			return false
		}
	}
	return true
}

// flood writes to one partition several times in each round trip of a distant follower, without waiting for responses.
func (w *World) flood() {
	if w.isEnding {
		return
	}
	w.after(distantMs/2*time.Millisecond, w.flood)
	if t := w.check.parts[0]; t.newest.Leader > 0 {
		p := producer{w: w, acks: partition.AcksLeader, part: t.part}
		w.request(laneKey{-9, t.newest.Leader, "produce"}, p.request(&sending{count: 1}), func(answer, error) {})
	}
}
