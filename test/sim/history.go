package sim

import (
	"errors"
	"path"
	"slices"
	"time"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/metalog"
)

// replaceVoter gives one voter of a healthy cluster an empty disk. It has to get everything back from the others.
func (w *World) replaceVoter() {
	n := w.nodes[w.dice.IntN(voters)]
	n.kill(true)
	w.await(func() bool { // until the other two have committed without it
		b, ok := w.check.meta.image.Broker(n.id)
		return ok && b.Fenced
	}, "a dead broker is not fenced")
	w.count.Wipes++
	w.must(n.format())
	n.restartIn(time.Millisecond)
	w.finish()
}

// fork is a cluster id with two metadata histories. Its checks replace those that assume one history.
type fork struct {
	founders []*node // of the new history, which has no topics
	reached  []int64 // by node: the offset of its last image in its own history
}

// forkHistory lets two voters with empty disks found a second history, and then starts the other nodes. One side has to
// stop with a HistoryError. No node may change sides or give up its logs.
func (w *World) forkHistory() {
	f, survivor := &fork{}, int32(1+w.dice.IntN(voters))
	w.check.fork = f
	w.count.Forks++
	for _, n := range w.nodes {
		f.reached = append(f.reached, n.q.Images().Image().Provenance.Offset)
		n.kill(false)
		if n.id != survivor && n.id <= voters {
			w.must(n.format())
			w.must(n.skipJoining())
			f.founders = append(f.founders, n)
			n.restartIn(w.between(200, 220)) // nothing of the old history is still on its way
		}
	}
	founded := func() bool { return f.founders[0].serving() && f.founders[1].serving() }
	if !w.await(founded, "two new voters have not formed a cluster") {
		return
	}
	for range w.dice.IntN(4) { // the new history's epoch and length may be below or above the old one's
		for _, n := range f.founders {
			n.kill(false)
			n.restartIn(w.between(0, 20))
		}
		if !w.await(founded, "two new voters have not restarted") {
			return
		}
	}
	w.run(w.clock.Now().Add(w.between(0, 500)), nil)
	for _, n := range w.nodes {
		n.start()
	}
	w.await(func() bool {
		old := slices.ContainsFunc(w.nodes, func(n *node) bool { return n.up && !slices.Contains(f.founders, n) })
		return !old || !f.founders[0].up && !f.founders[1].up
	}, "nodes of two metadata histories keep running")
	for _, t := range w.check.parts {
		for _, id := range t.newest.Replicas {
			if _, err := w.node(id).disk.Stat(path.Join(logDir, t.name)); err != nil && !slices.Contains(f.founders, w.node(id)) {
				w.fail("node %d has given up its log after meeting another metadata history: %v", id, err)
			}
		}
	}
}

// checkImage requires a node's image to be of the node's own history.
func (f *fork) checkImage(n *node, img *image.Image) {
	_, old := img.Topic(safeTopic)
	founder := slices.Contains(f.founders, n)
	if founder && !old {
		f.reached[n.id-1] = img.Provenance.Offset
	}
	if founder && old && isRegisteredAfter(img, f.reached[n.id-1]) {
		n.w.endChecks(emptyHistoryReplaced)
	}
	if founder && old || !founder && !old && img.Provenance.Offset >= f.reached[n.id-1] {
		n.w.fail("node %d has adopted the other metadata history at offset %d", n.id, img.Provenance.Offset)
	}
}

// A node without topics has nothing to lose, so it refuses only a snapshot that contradicts its state.
var emptyHistoryReplaced = allowance{name: "a snapshot that could follow replaces an empty history", perSeed: 0.001}

// isRegisteredAfter reports whether all brokers have registered after an offset.
func isRegisteredAfter(img *image.Image, offset int64) bool {
	for b := range img.Brokers() {
		if b.Epoch <= offset {
			return false
		}
	}
	return true
}

// explains reports whether a node stops because it has met the other history. Without a fork that is a false alarm.
func (f *fork) explains(err error) bool {
	var other *metalog.HistoryError
	return f != nil && errors.As(err, &other)
}
