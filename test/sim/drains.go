package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/sorted"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
)

// drawDrains uses a random source of its own, which leaves the other choices as they are.
func (s *Settings) drawDrains(seed uint64) {
	d := rng.New(seed ^ 1<<62)
	switch {
	case s.Storage || s.Nodes == 1:
	case s.Detection == detectDrains:
		s.Drains = 1 + d.IntN(2)
	case s.Detection == detectSickness:
		s.AutoDrain, s.Pace = d.IntN(4) > 0, 100*time.Millisecond
	case s.Detection.scripted():
	case s.Detection == detectEagerly && !s.coordinated() && d.IntN(4) == 0: // only its watchdog is fast enough
		s.AutoDrain, s.Producers = true, 1
		s.Drains = oneOf(d, 0, 0, 0, 1) // a manual drain prevents automatic ones
		s.Distant = 0                   // that broker would never recover
		// A verdict needs steady writes and some time without other faults.
		s.Length, s.FaultEvery, s.Pace = 3*time.Second, 500*time.Millisecond, 30*time.Millisecond
		s.DelayMs, s.LossPercent, s.StallPercent = 2, 0, 0
	case d.IntN(5) == 0:
		s.Drains = 1 + d.IntN(2)
	}
}

// chooseDrains returns some brokers, often with the leader of the quorum among them.
func (w *World) chooseDrains(count int) (ids []int32) {
	for len(ids) < count {
		id := w.anyNode().id
		if n := w.newest(); n != nil && n.q.Leader().ID > 0 && w.oneIn(3) {
			id = n.q.Leader().ID
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// requestDrains asks once to drain these brokers and to return all others. The request may be lost, or arrive late.
func (w *World) requestDrains(ids []int32) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker}
	for _, n := range w.nodes {
		c := kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: image.DrainKey(n.id), Op: kmsg.IncrementalAlterConfigOpDelete,
		}
		if slices.Contains(ids, n.id) {
			c.Op, c.Value = kmsg.IncrementalAlterConfigOpSet, new(string(drain.Manual))
		}
		resource.Configs = append(resource.Configs, c)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Version = req.MaxVersion()
	req.Resources = append(req.Resources, resource)
	w.logger.Info("- operator", "drains", ids)
	w.askController(req)
}

// setDrains repeats the request until exactly these brokers are drained.
func (w *World) setDrains(ids []int32) {
	deadline := w.clock.Now().Add(recoveryTimeout)
	wanted := slices.Sorted(slices.Values(ids))
	isStored := func() bool { return slices.Equal(w.listDrained(drain.Manual), wanted) }
	for !isStored() && w.err == nil {
		if w.clock.Now().After(deadline) {
			w.fail("the controller does not store the drains %v: %s", ids, w.illness())
		}
		w.requestDrains(ids)
		w.pass(requestMs * time.Millisecond)
	}
}

// listDrained returns the brokers that the committed metadata drains for one reason, in order.
func (w *World) listDrained(origin drain.Origin) []int32 {
	return listDrainedIn(w.check.meta.image, origin)
}

func listDrainedIn(img *image.Image, origin drain.Origin) (ids []int32) {
	for id, value := range sorted.All(img.Drains()) {
		if drain.Origin(value) == origin {
			ids = append(ids, id)
		}
	}
	return ids
}

func (w *World) isDrained(id int32) bool { return w.check.meta.image.IsDrained(id) }

// drainSometimes drains and returns brokers while faults last. A restart or a reassignment often follows at once.
func (w *World) drainSometimes() {
	if w.healed {
		return
	}
	w.after(w.between(50, 450), w.drainSometimes)
	if w.stalled > 0 {
		return
	}
	ids := w.chooseDrains(oneOf(w.random(), 0, 1, w.set.Drains, w.set.Drains))
	w.requestDrains(ids)
	w.after(w.between(0, 100), func() { w.disturbDrains(ids) })
}

func (w *World) disturbDrains(ids []int32) {
	if w.healed || w.stalled > 0 || len(ids) == 0 {
		return
	}
	victim := w.node(oneOf(w.random(), ids...))
	switch w.dice.IntN(6) {
	case 0:
		w.crash(victim, w.mayLosePower(victim))
	case 1:
		victim.shutDown()
	case 2, 3:
		w.moveLeader(oneOf(w.random(), w.check.parts[:2]...))
	}
}

// outlastDrains takes a cluster without faults through drains, a reassignment, a restart and a second broker's death.
// No broker is drained afterwards.
func (w *World) outlastDrains() {
	if w.set.Drains == 0 || w.err != nil {
		return
	}
	// Only an active controller shows what became of the requests that its predecessor had not committed.
	w.await(func() bool { return w.findController() != nil }, "no controller is active")
	w.pass(4 * requestMs * time.Millisecond) // for a late request of the operator
	drained := w.listDrained(drain.Manual)
	if len(drained) == 0 {
		drained = w.chooseDrains(w.set.Drains)
	}
	w.setDrains(drained)
	w.awaitDrainsObeyed()
	w.moveLeader(oneOf(w.random(), w.check.parts[:2]...))
	w.pass(requestMs * time.Millisecond)
	if w.oneIn(2) {
		w.crash(w.node(drained[0]), false)
	}
	w.awaitDrainsObeyed()
	w.loseSecondBroker(drained)
	if got := w.listDrained(drain.Manual); len(got) != len(drained) {
		w.fail("of the manual drains %v, only %v remain", drained, got)
	}
	haveRejoined := func() bool { return !slices.ContainsFunc(drained, w.check.meta.image.IsRejoining) }
	w.runUnderThrottle(drained, func() { w.setDrains(nil) }, haveRejoined, "brokers do not rejoin after their drains")
}

// loseSecondBroker requires that drained brokers take the place of one that dies and stays dead.
func (w *World) loseSecondBroker(drained []int32) {
	if w.err != nil {
		return
	}
	dead := w.chooseSecondVictim()
	if dead == nil {
		return
	}
	isReplaced := func() bool {
		return !slices.ContainsFunc(w.check.parts, func(t *truth) bool {
			alive := without(t.newest.Replicas, dead.id)
			return slices.Contains(t.newest.ISR, dead.id) || !w.isEnough(t.newest.ISR, alive)
		})
	}
	const complaint = "drained brokers do not take the place of a dead one"
	w.runUnderThrottle(drained, func() { dead.kill(false) }, isReplaced, complaint)
	if !w.await(isReplaced, complaint) {
		return
	}
	w.awaitCommits(recoveryTimeout, "a second broker's death during a drain")
	w.count.DeathsInDrains++
	dead.restartIn(0)
	w.awaitDrainsObeyed()
}

// chooseSecondVictim returns an in-sync broker that is not drained, or nil if the quorum can spare none.
func (w *World) chooseSecondVictim() *node {
	quorum := w.findController().listVoters()
	ids := slices.DeleteFunc(slices.Clone(w.check.parts[0].newest.ISR), func(id int32) bool {
		return w.isDrained(id) || len(quorum) < voters && slices.Contains(quorum, id)
	})
	if len(ids) == 0 {
		return nil
	}
	return w.node(oneOf(w.random(), ids...))
}

// findController returns the active controller of the latest epoch, or nil.
func (w *World) findController() (found *node) {
	for _, n := range w.nodes {
		if n.up && n.q.Active() && (found == nil || n.log.Leader().Epoch > found.log.Leader().Epoch) {
			found = n
		}
	}
	return found
}

func (n *node) listVoters() (ids []int32) {
	set, _ := n.log.Voters()
	for _, v := range set.Voters() {
		ids = append(ids, v.ID)
	}
	return ids
}

func without(ids []int32, id int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(other int32) bool { return other == id })
}
