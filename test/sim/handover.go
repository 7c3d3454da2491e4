package sim

import (
	"slices"
	"syscall"
	"time"

	"weir/internal/common/base/vfs/errfs"
)

// eagerTickMs makes the watchdog reach verdicts within the short faults of a random run.
const eagerTickMs = 15

const keepaliveKind = "keepalive"

// cutBrokers blocks replication between two brokers, but not their traffic to controllers. It blocks both directions:
// over a one-way cut TCP completes no handshake, whereas a lane would deliver every retry.
func (w *World) cutBrokers(from, to *node, d time.Duration) {
	for _, kind := range []string{copyKind, keepaliveKind} {
		w.block(route{from: from.id, to: to.id, kind: kind}, d)
		w.block(route{from: to.id, to: from.id, kind: kind}, d)
	}
}

// injectPartialFault requires writes to resume in time although the victim still sends heartbeats. Nothing may change
// afterwards, although preferred elections run all the time.
func (w *World) injectPartialFault() {
	const standing = 2 * time.Second
	w.awaitCalm()
	w.pass(time.Second) // for the first keepalives
	p := w.check.parts[0].newest
	victim, limit := w.node(p.Leader), 3*time.Second
	switch w.dice.IntN(3) {
	case 0:
		follower := p.Replicas[(slices.Index(p.Replicas, p.Leader)+1)%len(p.Replicas)]
		w.cutBrokers(w.node(follower), victim, time.Minute)
	case 1:
		for _, n := range w.nodes {
			w.cutBrokers(n, victim, time.Minute)
		}
	default:
		victim.faulty = true // checkpoints fail too
		victim.errfs.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC})
	}
	w.count.PartialFaults++
	w.pass(time.Second)
	w.requireCommits(limit - time.Second)
	for _, t := range w.check.parts {
		t.isrChanges = 0
	}
	w.requireCommits(standing)
	if s := victim.watchdog.State(); s.Handovers > 1 || s.Handovers == 1 && !s.HandedOver() {
		w.fail("node %d returned while its fault persisted", victim.id)
	}
	for _, t := range w.check.parts {
		if t.isrChanges > 0 || len(t.newest.ISR) < 2 {
			w.fail("%s: ISR %v after %d changes under a standing fault", t.name, t.newest.ISR, t.isrChanges)
		}
	}
}

// requireCommits lets time pass, in which every partition must commit records.
func (w *World) requireCommits(d time.Duration) {
	var ends []int64
	for _, t := range w.check.parts {
		ends = append(ends, t.end())
	}
	w.pass(d)
	for i, t := range w.check.parts {
		if t.end() == ends[i] {
			w.fail("%s commits nothing for %v: %s", t.name, d, w.illness())
		}
	}
}
