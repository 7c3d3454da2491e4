package balance

import (
	"math"
	"slices"
)

// leaderGraph passes preferred leaderships between brokers by reordering replicas, which copies nothing. A broker that
// shares no partition with a light one passes a leadership along a chain of brokers.
type leaderGraph struct {
	*planner
	edges [][][]*part // [a][b]: partitions that a leads, or once led, and that b could lead
	via   []*node     // the search's predecessor of each broker
}

// levelLeaders evens out the number of leaders, with the partitions that mayChange accepts.
func (pl *planner) levelLeaders(mayChange func(*part) bool) {
	g := leaderGraph{planner: pl, via: make([]*node, len(pl.nodes))}
	for _, n := range pl.nodes {
		n.load = 0
		g.edges = append(g.edges, make([][]*part, len(pl.nodes)))
	}
	total := 0
	for _, p := range pl.parts {
		if len(p.on) == 0 || p.on[0].Role != Open {
			continue
		}
		total++
		p.on[0].load++
		if p.healthy && mayChange(p) {
			g.link(p)
		}
	}
	mean := float64(total) / float64(max(len(pl.open), 1))
	for _, tolerance := range []float64{pl.tolerance, pl.tolerance / 2} {
		low := int64(min(math.Floor(mean), math.Ceil(mean*(1-tolerance))))
		high := int64(max(math.Ceil(mean), math.Floor(mean*(1+tolerance))))
		if g.shift(high, low)+g.shift(high, high)+g.shift(low, low) == 0 {
			return
		}
	}
}

func (g *leaderGraph) link(p *part) {
	out := g.edges[p.on[0].index]
	for _, n := range p.on[1:] {
		out[n.index] = append(out[n.index], p)
	}
}

// edge returns a partition that from leads and to could lead, or nil.
func (g *leaderGraph) edge(from, to *node) *part {
	g.checks++
	for list := &g.edges[from.index][to.index]; len(*list) > 0; {
		// Picking from all over the list keeps one topic from losing all its leaders on this broker.
		last := len(*list) - 1
		i := int(uint64(uint32(last)*0x9E3779B9) * uint64(last+1) >> 32)
		if p := (*list)[i]; p.on[0] == from {
			return p
		}
		(*list)[i] = (*list)[last]
		*list = (*list)[:last]
	}
	return nil
}

// shift passes leaderships from brokers with more than above to those with fewer than below, and counts them.
func (g *leaderGraph) shift(above, below int64) (count int) {
	for sources := slices.Clone(g.open); len(sources) > 0; {
		from := slices.MaxFunc(sources, func(a, b *node) int { return int(a.load - b.load) })
		if from.load <= above {
			break
		}
		to := g.search(from, below)
		if to == nil {
			sources = slices.DeleteFunc(sources, func(n *node) bool { return g.via[n.index] != nil })
			continue
		}
		from.load--
		to.load++
		count++
		for ; to != from; to = g.via[to.index] {
			p := g.edge(g.via[to.index], to)
			p.lead(to)
			g.link(p)
		}
	}
	return count
}

// search returns a nearest broker that leads fewer than below partitions, or nil.
func (g *leaderGraph) search(from *node, below int64) (best *node) {
	clear(g.via)
	g.via[from.index] = from
	for queue := append(make([]*node, 0, len(g.open)), from); len(queue) > 0 && best == nil; queue = queue[1:] {
		for _, n := range g.open {
			if g.via[n.index] != nil || g.edge(queue[0], n) == nil {
				continue
			}
			g.via[n.index], queue = queue[0], append(queue, n)
			if n.load < below && (best == nil || n.load < best.load) {
				best = n
			}
		}
	}
	return best
}
