package controller

import (
	"slices"

	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

// This file chooses the leader of a partition whose eligible replicas have crashed. The package comment has the rules
// and an example. The reports are collected as for an unclean recovery, in recovery.go.

// hasCrashed reports whether a broker's last start followed a crash that has left it all its records of a topic.
func hasCrashed(img *image.Image, broker int32, topic string) bool {
	b, registered := img.Broker(broker)
	return registered && b.FlushedTopics().Has(topic)
}

// listCrashed returns the live, eligible replicas that have crashed, and may lead once the logs have been compared.
func (r *recovery) listCrashed(img *image.Image, topic string, p *image.Partition, t tally) []int32 {
	if p.Recovering && len(p.ISR) > 0 {
		// Where the ELR feature is off, the ISR cannot be empty. So it keeps a member even if that has lost records.
		return nil
	}
	return slices.DeleteFunc(slices.Concat(t.reported, t.silent), func(id int32) bool {
		isDamaged := r.replicas[id].end == nil && r.replicas[id].bound != nil
		return isDamaged || !standing.IsEligible(p.ISR, p.ELR, id) || !hasCrashed(img, id, topic)
	})
}

// chooseCrashed returns the leader of a partition whose eligible replicas have crashed, or nobody while more reports
// may come. With hurry, which an unclean election sets, it does not wait for brokers that are down.
func (c *Core) chooseCrashed(
	nowMs int64, img *image.Image, id image.PartitionID, t tally, crashed []int32, hurry bool,
) int32 {
	r := c.soft.recoveries[id]
	isOverdue := slices.ContainsFunc(crashed, func(b int32) bool {
		return nowMs-r.replicas[b].liveSinceMs >= c.o.SessionTimeoutMs
	})
	reported := without(crashed, t.silent...)
	switch {
	case t.expected && !isOverdue:
		return nobody
	case len(reported) == 0: // The wait is over and there is nothing to compare, so the ELR alone decides.
		return standing.ChooseLeader(img, c.getStance, crashed)
	}
	best := r.findBest(reported)
	base := *r.replicas[best[0]].end
	isPending := r.requestComparisons(t.reported, base)
	if isPending && !isOverdue {
		return nobody
	}
	if longer := r.listContinuing(t.reported, base); len(longer) > 0 {
		best = r.findBest(longer)
	}
	// A broker that is down may have a longer log. The election waits for it until a session timeout has passed since
	// one of the crashed brokers registered. A new controller does not know when that was, and counts from its start.
	hasWaited := nowMs-c.soft.activeSinceMs >= c.o.SessionTimeoutMs && slices.ContainsFunc(crashed, func(b int32) bool {
		_, justRegistered := c.soft.registeredMs[b]
		return !justRegistered
	})
	p := img.Partition(id)
	// Two reports already check each other, so the election then waits only for replicas that are eligible.
	isMissed := func(b int32) bool { return len(t.reported) < 2 || standing.IsEligible(p.ISR, p.ELR, b) }
	if slices.ContainsFunc(t.absent, isMissed) && !hasWaited && !hurry {
		return nobody
	}
	return standing.ChooseLeader(img, c.getStance, best)
}

// listContinuing returns the replicas whose logs are known to hold all of base, and more.
func (r *recovery) listContinuing(reported []int32, base logend.End) []int32 {
	return slices.DeleteFunc(slices.Clone(reported), func(id int32) bool {
		x := r.replicas[id]
		continues := x.end.Continues(base) || x.comparedWith == base && x.holdsBase
		return x.lacksPrefix || !continues
	})
}

// requestComparisons makes the next probes ask each longer log of a later leader epoch whether it holds base. It
// reports whether any of them has not responded to that yet.
func (r *recovery) requestComparisons(reported []int32, base logend.End) (isPending bool) {
	for _, id := range reported {
		x := r.replicas[id]
		mayContinue := base.Offset > 0 && x.end.Offset > base.Offset && x.end.Epoch > base.Epoch && !x.lacksPrefix
		if mayContinue && x.comparedWith != base {
			x.base, isPending = base, true
		}
	}
	return isPending
}

// findBest returns those of some replicas that have reported the most complete log. It leaves out the ones that lack
// their oldest segments, if others remain.
func (r *recovery) findBest(reported []int32) []int32 {
	ends := make([]logend.End, len(reported))
	for i, id := range reported {
		ends[i] = *r.replicas[id].end
	}
	end := ends[logend.Best(ends)]
	best := slices.DeleteFunc(slices.Clone(reported), func(id int32) bool { return *r.replicas[id].end != end })
	intact := slices.DeleteFunc(slices.Clone(best), func(id int32) bool { return r.replicas[id].lacksPrefix })
	if len(intact) > 0 {
		return intact
	}
	return best
}
