package balance

import (
	"cmp"
	"slices"
)

// Resize plans a new replication factor, at least 1, for one topic, or with "" for all. It only adds or only removes replicas of a
// partition. New ones go to the racks that the partition uses least. Leaders stay, and replicas that are out of sync go first.
// Those on cordoned brokers go next.
func Resize(c *Cluster, topic string, factor int) (plan Plan) {
	pl := newPlanner(c, Even, 0)
	if slices.ContainsFunc(pl.open, func(n *node) bool { return n.Rack == "" }) {
		for _, n := range pl.nodes { // a broker that lacks broker.rack must not count as a rack of its own
			n.rack = 0
		}
	}
	// A broker's share of this topic counts first, and its share of the other topics breaks ties.
	share := int64(len(pl.parts))
	for _, p := range pl.parts {
		if p.weight = 1; p.Topic == topic {
			p.weight = share
		}
		for _, n := range p.on {
			n.load += p.weight
		}
	}
	for _, p := range pl.parts {
		if topic != "" && p.Topic != topic || len(p.Replicas) == factor && !p.Reassigning() {
			continue
		}
		if obstacle := pl.resize(p, factor); obstacle != "" {
			plan.Stuck = append(plan.Stuck, Stuck{p.ID, obstacle})
			continue
		}
		m := Move{ID: p.ID, From: p.Replicas, Bytes: p.Bytes}
		for _, n := range p.on {
			m.To = append(m.To, n.ID)
		}
		plan.Moves = append(plan.Moves, m)
	}
	slices.SortStableFunc(plan.Moves, func(a, b Move) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return plan
}

func (pl *planner) resize(p *part, factor int) Obstacle {
	if p.obstacle != "" {
		return p.obstacle
	}
	for len(p.on) < factor {
		to := pl.destination(p, nil)
		if to == nil && slices.ContainsFunc(pl.open, func(n *node) bool { return !slices.Contains(p.on, n) }) {
			return NoSpace
		}
		if to == nil {
			return TooFewBrokers
		}
		p.on, to.load = append(p.on, to), to.load+p.weight
		to.reserve(p)
	}
	for len(p.on) > factor {
		from := slices.MaxFunc(p.on, p.compareDispensable)
		p.on, from.load = slices.DeleteFunc(p.on, func(n *node) bool { return n == from }), from.load-p.weight
	}
	return ""
}

// compareDispensable orders a partition's replicas so that the one to remove first is the greatest.
func (p *part) compareDispensable(a, b *node) int {
	tier := func(n *node) int {
		switch {
		case n.ID == p.Leader:
			return 0
		case !slices.Contains(p.ISR, n.ID):
			return 3
		case n.Role != Open:
			return 2
		}
		return 1
	}
	return cmp.Or(tier(a)-tier(b), p.inRack(a.rack, a)-p.inRack(b.rack, b), cmp.Compare(a.load, b.load))
}

// Replace plans other brokers for the replicas of leaving ones, and changes nothing else.
func Replace(c *Cluster) Plan {
	return planEach(c, func(pl *planner, p *part) { pl.evacuate(p) })
}

// Spread plans more racks for healthy partitions, and changes nothing else.
func Spread(c *Cluster) Plan {
	return planEach(c, func(pl *planner, p *part) {
		if p.healthy {
			pl.spreadOverRacks(p)
		}
	})
}

// planEach applies one step of a plan to each partition that can move. A broker's load is its number of replicas.
func planEach(c *Cluster, step func(*planner, *part)) Plan {
	pl := newPlanner(c, Evacuate, 0)
	for _, p := range pl.parts {
		p.weight = 1
		for _, n := range p.on {
			n.load++
		}
	}
	for _, p := range pl.parts {
		if p.obstacle == "" {
			step(pl, p)
		}
	}
	return pl.result(pl.parts)
}
