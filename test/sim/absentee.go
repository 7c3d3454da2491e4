package sim

import (
	"slices"
	"strings"

	"weir/internal/metadata/metalog"
)

// With flushed writes, a partition recovers from a power cut while one of its brokers stays down.

// mayPassOver reports whether an unclean election may go ahead although a broker is eligible.
func (c *checker) mayPassOver(t *truth, id int32) bool {
	b, registered := c.meta.image.Broker(id)
	if !c.w.set.flushes(t.topic) || t.wild || registered && b.Active() {
		return false
	}
	c.w.count.Events.add("eligible replicas passed over after flushed writes")
	return true
}

// checkAbsentRival fails if an election has lost committed records without waiting for a node that is down.
// Only a rollback within one run of a broker can deceive it; docs/internals/guarantees.md lists that limit.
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
	// A controller forgets its witnesses when it is replaced, which lost and stalled messages can cause.
	w.set.LossPercent, w.set.StallPercent = 0, 0
	w.pass(w.between(3*requestMs, 4*requestMs)) // for a late request of the operator
	w.awaitFullISRs()
	if w.err != nil {
		return
	}
	absent := w.anyNode()
	parts := slices.DeleteFunc(slices.Clone(w.check.parts), func(t *truth) bool {
		return t.wild || t.topic != safeTopic || len(t.newest.Replicas) < 3
	})
	oldStrays := map[int32][]string{}
	for _, n := range w.nodes {
		n.kill(true)
		oldStrays[n.id] = n.listStrays()
		if n != absent {
			n.restartIn(n.downtime())
		}
	}
	waits := func(t *truth) bool {
		return len(t.newest.ISR) < 2 || slices.ContainsFunc(t.newest.ISR, func(id int32) bool {
			return !w.node(id).serving()
		})
	}
	// A broker whose recovery has set intact records aside cannot vouch for the committed ones.
	isWitness := func(id int32) bool {
		isNew := func(folder string) bool { return !slices.Contains(oldStrays[id], folder) }
		return id != absent.id && !slices.ContainsFunc(w.node(id).listStrays(), isNew)
	}
	isOverdue := func(t *truth) bool { return waits(t) && slices.ContainsFunc(t.committers, isWitness) }
	isSettled := func() bool { return !slices.ContainsFunc(parts, isOverdue) }
	if !w.await(isSettled, "flushed replicas wait for a lost machine") {
		return
	}
	if !slices.ContainsFunc(parts, waits) {
		w.count.Events.add("machines lost after flushed writes")
	} else {
		w.count.Events.add("lost machines brought back, because a recovery set records aside")
	}
	absent.restartIn(absent.downtime())
	w.awaitFullISRs()
}

// listStrays returns the folders in which a node has set records of topics aside.
func (n *node) listStrays() (folders []string) {
	for _, dir := range n.logDirs() {
		entries, err := n.disk.ReadDir(dir)
		n.w.must(err)
		for _, e := range entries {
			if strings.HasSuffix(e.Name(), "-stray") && !strings.HasPrefix(e.Name(), metalog.PartitionDir) {
				folders = append(folders, e.Name())
			}
		}
	}
	return folders
}
