package balance

import (
	"cmp"
	"slices"
)

const (
	// largestPerBroker says which partitions count as the largest: so many of them would fill a broker.
	largestPerBroker = 16
	// chainedPerBroker bounds the partitions that chains may use, and the number of chains.
	chainedPerBroker = 32
)

// chainer passes leaderships along chains of brokers: a follower that is full makes room by passing on one of its own.
type chainer struct {
	led     [][]*part // by broker
	visited []bool
	bound   int64 // every broker that takes a leadership must stay below it
}

// separateLargest spreads the leaders of the busiest partitions as if there were no others, which can fill the gaps.
func (pl *planner) separateLargest(high int64) {
	largest := pl.busy[:firstBelow(pl.busy, high/largestPerBroker)]
	for _, n := range pl.nodes {
		n.load = 0
	}
	for _, p := range largest {
		for _, n := range p.preferredLeader() {
			n.load += p.Rate
		}
	}
	pl.chainLeaders(largest, high)
}

// relieveBusiest helps the brokers whose followers are all too busy to take a leadership.
func (pl *planner) relieveBusiest(high int64) {
	for _, n := range pl.nodes {
		n.load = n.led
	}
	pl.chainLeaders(pl.busy, high)
}

// chainLeaders tries to get every broker's load to high or below. It never raises the highest one.
func (pl *planner) chainLeaders(busy []*part, high int64) {
	s := chainer{led: make([][]*part, len(pl.nodes)), visited: make([]bool, len(pl.nodes))}
	limit := chainedPerBroker * len(pl.open)
	for _, p := range busy[:min(len(busy), limit)] {
		if p.healthy {
			s.led[p.on[0].index] = append(s.led[p.on[0].index], p)
		}
	}
	for sources := slices.Clone(pl.open); len(sources) > 0 && limit > 0; limit-- {
		from := slices.MaxFunc(sources, func(a, b *node) int { return cmp.Compare(a.load, b.load) })
		if from.load <= high {
			return
		}
		clear(s.visited)
		s.bound = from.load
		fills := func(p *part) bool { return from.load <= pl.ceiling(p.Rate) }
		relieved := false
		if !slices.ContainsFunc(s.led[from.index], fills) {
			relieved = s.makeRoom(from, 0)
		}
		if !relieved {
			sources = slices.DeleteFunc(sources, func(n *node) bool { return n == from })
		}
	}
}

// ceiling returns what a broker may lead beside a partition that fills it. The rest is negligible and can stay.
func (pl *planner) ceiling(rate int64) int64 {
	return min(int64(float64(rate)*(1+pl.tolerance/2)), pl.maxLed)
}

// makeRoom has a broker take on a rate and pass on one leadership, and reports whether that was possible.
func (s *chainer) makeRoom(n *node, rate int64) bool {
	s.visited[n.index] = true
	for _, p := range s.led[n.index] {
		if n.load+rate-p.Rate >= s.bound {
			continue
		}
		n.load += rate - p.Rate
		if to := s.findLeader(p); to != nil {
			s.led[n.index] = slices.DeleteFunc(s.led[n.index], func(other *part) bool { return other == p })
			s.led[to.index] = append(s.led[to.index], p)
			p.lead(to)
			return true
		}
		n.load -= rate - p.Rate
	}
	return false
}

// findLeader returns a follower that has taken on the partition's rate, or nil.
func (s *chainer) findLeader(p *part) (best *node) {
	for _, n := range p.on[1:] {
		if n.Role == Open && n.load+p.Rate < s.bound && (best == nil || n.load < best.load) {
			best = n
		}
	}
	if best != nil {
		best.load += p.Rate
		return best
	}
	for _, n := range p.on[1:] {
		if n.Role != Open || s.visited[n.index] {
			continue
		}
		if fits := s.makeRoom(n, p.Rate); fits {
			return n
		}
	}
	return nil
}
