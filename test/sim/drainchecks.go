package sim

import (
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
)

// checkDrainRecord follows a committed config record. The image already has it, even in an open transaction.
func (w *World) checkDrainRecord(r *records.ConfigRecord, after *image.Image) {
	id, isDrain := image.ParseDrainKey(r.Name)
	if !isDrain {
		return
	}
	if r.Value == nil {
		w.logger.Info("- returned", "broker", id)
		return
	}
	w.logger.Info("- drained", "broker", id, "origin", *r.Value)
	if drain.Origin(*r.Value) == drain.Manual {
		w.count.ManualDrains++
		return
	}
	w.count.AutomaticDrains++
	if !w.set.AutoDrain {
		w.fail("broker %d is drained automatically, although %s is off", id, drain.AutomaticKey)
	}
	if ids := listDrainedIn(after, drain.Automatic); len(ids) > 1 {
		w.fail("brokers %v are drained automatically at the same time", ids)
	}
}

// isEnough reports whether a drain may leave this ISR, given the replicas that could be in it.
func (w *World) isEnough(isr, replicas []int32) bool {
	if w.set.Sites != "" && w.spans(isr) < min(2, w.spans(replicas)) {
		return false
	}
	return len(isr) >= min(max(w.set.MinISR, 2), len(replicas))
}

// checkDrainedISR follows each change of a partition.
func (w *World) checkDrainedISR(t *truth) {
	if p := t.newest; w.hasOnlyDrains && !w.isEnough(p.ISR, p.Replicas) {
		w.fail("%s: drains alone have left the ISR %v of the replicas %v", t.name, p.ISR, p.Replicas)
	}
}

// awaitDrainsObeyed is awaitFullISRs for a cluster with drained brokers. A copy through small fetches is barely faster
// than the writes, so it gets more time if it has at least halved its lag.
func (w *World) awaitDrainsObeyed() {
	isObeyed := func() bool { return w.findDisobedience() == "" }
	lagBefore := w.sumLagOfMoves()
	obeyed := w.poll(recoveryTimeout, isObeyed)
	if lag := w.sumLagOfMoves(); !obeyed && w.set.SmallFetches && lag > 0 && lag <= lagBefore/2 {
		obeyed = w.poll(recoveryTimeout, isObeyed)
	}
	if !obeyed {
		w.fail("%s after at least %v, with the manual drains %v and the automatic ones %v: %s",
			w.findDisobedience(), recoveryTimeout,
			w.listDrained(drain.Manual), w.listDrained(drain.Automatic), w.illness())
	}
}

// sumLagOfMoves counts the committed records that the replicas which reassignments add have yet to copy.
func (w *World) sumLagOfMoves() (lag int64) {
	for _, t := range w.check.parts {
		for _, id := range t.newest.Adding {
			lag += t.end()
			n := w.node(id)
			if !n.up {
				continue
			}
			if r, err := n.replicas.Replica(t.id.Topic, t.id.Partition); err == nil {
				lag -= r.Log().Offsets().LogEnd
			}
		}
	}
	return lag
}

// findDisobedience returns what the drains have yet to achieve, or an empty string.
func (w *World) findDisobedience() string {
	if slices.ContainsFunc(w.nodes, func(n *node) bool { return !n.serving() }) {
		return "a broker does not serve"
	}
	for _, t := range w.check.parts {
		if complaint := w.judgePartition(t.newest); complaint != "" {
			return t.name + ": " + complaint
		}
	}
	controller := w.findController()
	if controller == nil {
		return "no controller is active"
	}
	if w.isDrained(controller.id) && len(w.omitDrained(controller.listVoters())) > 0 {
		return "a drained node leads the quorum"
	}
	return ""
}

func (w *World) judgePartition(p *image.Partition) string {
	inService := w.omitDrained(p.Replicas)
	isSpare := func(id int32) bool { return w.isDrained(id) && w.isEnough(without(p.ISR, id), p.Replicas) }
	switch {
	case p.IsReassigning():
		return "its reassignment has not finished"
	case len(w.omitDrained(p.ISR)) < len(inService) || !w.isEnough(p.ISR, p.Replicas):
		return "its ISR is too small"
	case len(inService) > 0 && !slices.Contains(inService, p.Leader):
		return "no broker in service leads it"
	case slices.ContainsFunc(without(p.ISR, p.Leader), isSpare):
		return "its ISR has a drained broker that it can spare"
	}
	return ""
}

func (w *World) omitDrained(ids []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), w.isDrained)
}
