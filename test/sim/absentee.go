package sim

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/topicset"
	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// With synced writes, any two of three nodes recover from power cuts by themselves, and lose nothing.

// hasCrashedEligible reports whether a partition has an eligible replica whose broker has kept its place after a
// crash. A log that continues that replica's may then be elected cleanly.
func (c *checker) hasCrashedEligible(t *truth, p *image.Partition) bool {
	return p.Leader < 0 && slices.ContainsFunc(slices.Concat(p.ISR, p.ELR), func(id int32) bool {
		b, registered := c.meta.image.Broker(id)
		return registered && b.FlushedTopics().Has(t.topic)
	})
}

// checkAbsentRival fails if an election has lost committed records without waiting for a node that is down.
func (c *checker) checkAbsentRival(t *truth, rival *node, kept int64) {
	w := c.w
	if !w.set.flushes(t.topic) || t.wild || len(t.losses) > 0 || w.count.Rollbacks > 0 {
		return
	}
	if !rival.up && !c.isHarmed(rival, t) && min(t.reached[rival.id-1], t.end()) > kept {
		w.fail("%s keeps its committed records only below %d, but node %d has flushed more", t.name, kept, rival.id)
	}
}

// loseMachine cuts the power of a healthy cluster under load, and requires it to commit again without one node.
func (w *World) loseMachine() {
	if !w.set.Flushed || w.set.MinISR < 2 || w.set.DynamicQuorum || w.set.Sites != "" || w.set.Balance || w.err != nil {
		return
	}
	if w.set.controllers() < voters {
		return
	}
	w.pass(w.between(3*requestMs, 4*requestMs)) // for a late request of the operator
	w.awaitFullISRs()
	parts := slices.DeleteFunc(slices.Clone(w.check.parts), func(t *truth) bool {
		return t.wild || t.topic != safeTopic || len(t.newest.Replicas) < 3
	})
	if w.err != nil || len(parts) == 0 {
		return
	}
	if w.dice.IntN(2) == 0 {
		w.failOverTwice(parts[w.dice.IntN(len(parts))])
	}
	absent := w.anyNode()
	survivors := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == absent })
	absent.losePower()
	if w.dice.IntN(4) == 0 {
		w.stopThenCrash(survivors)
	}
	for _, n := range survivors {
		n.losePower()
		n.restartIn(n.downtime())
	}
	for range w.dice.IntN(4) {
		w.interruptRecovery(survivors)
	}
	if !w.awaitTwoInSync(parts) {
		return
	}
	w.count.Events.add("machines lost after flushed writes")
	absent.restartIn(absent.downtime())
	w.awaitFullISRs()
	w.restoreSnapshot(parts)
}

// losePower also reaches a node whose process has ended, and cancels a start that is planned.
func (n *node) losePower() {
	w := n.w
	n.cancellations++
	n.starting = false
	if n.up {
		n.kill(true)
		return
	}
	w.check.notePowerCut(n)
	n.mount(n.disk.Crash(w.random()))
}

// stopThenCrash stops some nodes cleanly. Each then starts alone, and loses power before it can register.
func (w *World) stopThenCrash(nodes []*node) {
	for _, n := range nodes {
		n.shutDown()
		w.run(w.clock.Now().Add(4*sessionMs*time.Millisecond), func() bool { return !n.up })
		n.losePower()
	}
	for _, n := range nodes {
		n.restartIn(0)
		w.pass(w.between(20, 60))
		n.losePower()
	}
}

// interruptRecovery ends some of the nodes again, at any point between their start and their return to the ISR.
func (w *World) interruptRecovery(nodes []*node) {
	w.pass(w.between(0, 3*sessionMs))
	w.count.Events.add("recoveries interrupted by a stop or a power cut")
	for _, n := range nodes {
		switch w.dice.IntN(4) {
		case 0:
			n.shutDown()
		case 1, 2:
			n.losePower()
			n.restartIn(n.downtime())
		}
	}
}

// failOverTwice tries to leave a committed record beside an uncommitted one of a later epoch, at the same offset. The
// second leader lacks a record that the third has, and appends another. The third commits what it has inherited.
func (w *World) failOverTwice(t *truth) {
	const patience = 4 * sessionMs * time.Millisecond
	runUntil := func(done func() bool) { w.run(w.clock.Now().Add(patience), done) }
	endOf := func(n *node) int64 {
		if log := n.logOf(t); log != nil {
			return log.LogEnd()
		}
		return -1
	}
	others := slices.DeleteFunc(slices.Clone(t.newest.Replicas), func(id int32) bool { return id == t.newest.Leader })
	first, second, third := w.node(t.newest.Leader), w.node(others[0]), w.node(others[1])
	for _, pair := range [][2]*node{{second, first}, {third, second}, {first, second}} {
		w.blocked[route{pair[0].id, pair[1].id, copyKind}] = true
	}
	defer clear(w.blocked)
	w.run(w.clock.Now().Add(sessionMs*time.Millisecond/2), func() bool { return endOf(third) > endOf(second) })
	inherited := endOf(second)
	first.losePower()
	first.restartIn(0)
	runUntil(func() bool { return t.newest.Leader == second.id && endOf(second) > inherited })
	w.pass(w.between(0, 10)) // for its sync
	second.losePower()
	w.stalled = third.id // no client reaches it
	runUntil(func() bool { return t.newest.Leader == third.id && t.end() > inherited })
	w.stalled = 0
	if t.newest.Leader == third.id && t.end() > inherited {
		w.count.Events.add("power cuts just after two failovers")
	}
}

// restoreSnapshot cuts the power of all nodes, and rolls the volume of one back. Nothing on it shows that, so only the
// comparison with the others can keep it from leading. Leaders may have changed since, and another node may be missing.
func (w *World) restoreSnapshot(parts []*truth) {
	if w.err != nil || len(w.set.dataDirs()) > 0 || w.dice.IntN(2) == 0 {
		return
	}
	restored := w.anyNode()
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == restored })
	restored.backUp()
	w.pass(w.between(50, 200))
	if w.dice.IntN(2) == 0 {
		for _, n := range others {
			n.losePower()
			n.restartIn(0)
			w.pass(2 * sessionMs)
			w.awaitFullISRs()
		}
	}
	for _, n := range w.nodes {
		n.losePower()
	}
	isLost := func(e fs.DirEntry) bool {
		return e.Name() != checkpoint.MetaFile && !strings.Contains(e.Name(), "metadata")
	}
	restored.remove(isLost)
	w.must(copyTree(restored.disk, restored.backup, logDir, isLost))
	restored.unmarkWildTopic()
	w.must(restored.disk.SyncVolume(logDir))
	w.count.Events.add("snapshots restored with their flush mark")
	late := oneOf(w.random(), others...)
	for _, n := range w.nodes {
		if n != late {
			n.restartIn(w.between(0, 15))
		}
	}
	if w.dice.IntN(2) == 0 && !w.awaitTwoInSync(parts) {
		return
	}
	late.restartIn(w.between(0, 15))
	w.awaitFullISRs()
}

// unmarkWildTopic takes the topic with unclean elections out of the flush mark. Its elections wait for nobody, so no
// comparison protects it from a snapshot.
func (n *node) unmarkWildTopic() {
	name := path.Join(logDir, ".weir-flushed")
	text, err := vfs.ReadFile(n.disk, name)
	n.w.must(vfs.IgnoreMissing(err))
	if start, topics, found := strings.Cut(strings.TrimSpace(string(text)), " topics="); found {
		kept := topicset.Parse(topics).Intersect(topicset.AllExcept(wildTopic))
		n.w.must(vfs.WriteFileAtomic(n.disk, name, fmt.Appendf(nil, "%s topics=%s\n", start, kept)))
	}
}

// awaitTwoInSync reports whether the partitions can commit again.
func (w *World) awaitTwoInSync(parts []*truth) bool {
	waits := func(t *truth) bool {
		return len(t.newest.ISR) < 2 || slices.ContainsFunc(t.newest.ISR, func(id int32) bool {
			return !w.node(id).serving()
		})
	}
	isSettled := func() bool { return !slices.ContainsFunc(parts, waits) }
	return w.await(isSettled, "flushed replicas wait for a lost machine")
}
