package balance

import "slices"

// leveler moves replicas from heavy brokers to light ones. Every step lowers the sum of squared loads, so it ends.
type leveler struct {
	*planner
	movable []*part
	byLoad  []*node // open brokers, lightest first
	mean    float64
	budget  int64   // weight that may still be copied
	slack   float64 // a broker within this distance of the mean needs no move

	lists [][]rankedPart // by broker; candidates reuses them
}

// stage is a kind of step, the cheapest first.
type stage int8

const (
	redirect  stage = iota // send a replica that is being copied anyway elsewhere
	direct                 // from above the mean to below it, leaving both brokers near it
	overshoot              // any move that narrows a gap
)

// swapSample bounds the replicas of one broker that are tried for a swap. With many, plain moves are fine enough.
const swapSample = 32

func (pl *planner) level(parts []*part, budget int64) (changed bool) {
	if len(pl.open) < 2 {
		return false
	}
	l := leveler{planner: pl, movable: parts, budget: budget, byLoad: slices.Clone(pl.open)}
	var total int64
	for _, n := range pl.open {
		total += n.load
	}
	l.mean = float64(total) / float64(len(pl.open))
	l.slack = l.mean * pl.tolerance
	l.sort()
	for l.uneven(l.byLoad[len(l.byLoad)-1], l.byLoad[0], l.slack) {
		if !l.sweep(redirect) && !l.sweep(direct) && !l.sweep(overshoot) && !l.swap() {
			break
		}
		changed = true
	}
	return changed
}

// sort is an insertion sort, because a step displaces only two brokers.
func (l *leveler) sort() {
	s := l.byLoad
	for i := 1; i < len(s); i++ {
		for j := i; j > 0 && s[j].load < s[j-1].load; j-- {
			s[j], s[j-1] = s[j-1], s[j]
		}
	}
}

// move takes a step. Once anything moves the aim is half the tolerance, so that the result lasts.
func (l *leveler) move(p *part, from, to *node) {
	l.budget -= p.price(from)
	p.move(from, to)
	l.slack = l.mean * l.tolerance / 2
	l.sort()
}

func (l *leveler) uneven(from, to *node, slack float64) bool {
	heavy, light := float64(from.load), float64(to.load)
	return heavy-light > slack && (heavy > l.mean+slack || light < l.mean-slack)
}

// candidates lists the replicas that may leave each broker. They are in golden-ratio order, in which every prefix has
// a like share of all topics: a new broker gets a sample of the traffic, not the one largest topic.
// The lists are valid until the next call.
func (l *leveler) candidates(s stage) [][]rankedPart {
	if l.lists == nil {
		l.allocateLists()
	}
	for i, list := range l.lists {
		l.lists[i] = list[:0]
	}
	for _, p := range l.movable {
		for _, n := range p.on {
			if n.Role == Open && (s != redirect && p.mayCopy() && l.budget > 0 || p.isNew(n)) {
				l.lists[n.index] = append(l.lists[n.index], newRankedPart(p, n))
			}
		}
	}
	for _, list := range l.lists {
		slices.Sort(list)
	}
	return slices.Clone(l.lists)
}

func (l *leveler) allocateLists() {
	counts := make([]int, len(l.nodes))
	for _, p := range l.movable {
		for _, n := range p.on {
			counts[n.index]++
		}
	}
	for _, count := range counts {
		l.lists = append(l.lists, make([]rankedPart, 0, count))
	}
}

// rankedPart has a rank in its upper half and a partition's index in its lower half. Plain numbers sort fastest.
type rankedPart uint64

func newRankedPart(p *part, n *node) rankedPart {
	return rankedPart(rank(p.index, n.index)>>32<<32 | uint64(p.index))
}

func (l *leveler) partOf(r rankedPart) *part { return l.parts[uint32(r)] }

// rank shifts each block of partitions by a hash, so that two brokers do not always give up the same ones.
func rank(partition, broker int) uint64 {
	const golden, block = 0x9E3779B97F4A7C15, 13
	shift := (uint64(partition/block)<<20 + uint64(broker) + 1) * golden
	return (shift ^ shift>>32 + uint64(partition)) * golden
}

// price returns what taking a replica from the broker adds to the plan's copying.
func (p *part) price(from *node) int64 {
	if p.isNew(from) {
		return 0
	}
	return p.weight
}

// sweep offers each replica once, always from the heaviest broker that has one left, and reports whether any moved.
func (l *leveler) sweep(s stage) (progress bool) {
	lists := l.candidates(s)
	for i := len(l.byLoad) - 1; i > 0 && l.uneven(l.byLoad[i], l.byLoad[0], l.slack); {
		from := l.byLoad[i]
		list := lists[from.index]
		if len(list) == 0 {
			i--
			continue
		}
		lists[from.index] = list[1:]
		p := l.partOf(list[0])
		if to := l.receiver(p, from, s); to != nil {
			l.move(p, from, to)
			i, progress = len(l.byLoad)-1, true
		}
	}
	return progress
}

// receiver returns the lightest broker that should take the replica, or nil.
func (l *leveler) receiver(p *part, from *node, s stage) *node {
	if p.weight > l.budget && p.price(from) > l.budget { // the price is slow to find, and at most the weight
		return nil
	}
	near := l.mean * l.tolerance / 2
	if s == direct && (float64(from.load) <= l.mean || float64(from.load-p.weight) < l.mean-near) {
		return nil
	}
	for _, to := range l.byLoad {
		switch {
		case !l.uneven(from, to, l.slack), 4*p.weight > 3*(from.load-to.load): // it would mostly reverse the gap
			return nil
		case s == direct && (float64(to.load) >= l.mean || float64(to.load+p.weight) > l.mean+near):
			return nil
		case !l.allows(p, from, to):
		case !to.canHold(p):
			to.isFull = true
		case !l.overloads(p.ledBy(from), from, to):
			return to
		}
	}
	return nil
}

// swap exchanges large replicas for smaller ones. That copies much for little, so it needs twice the tolerance.
func (l *leveler) swap() (progress bool) {
	lists, order := l.candidates(overshoot), slices.Clone(l.byLoad)
	for _, from := range slices.Backward(order) {
		for _, to := range order {
			if !l.uneven(from, to, 2*l.mean*l.tolerance) {
				continue
			}
			if give, take := l.cheapestSwap(from, to, lists[from.index], lists[to.index]); give != nil {
				l.move(give, from, to)
				l.move(take, to, from)
				lists[from.index], lists[to.index], progress = nil, nil, true
			}
		}
	}
	return progress
}

// cheapestSwap returns the smallest pair of replicas whose exchange at least halves the gap, or nil.
func (l *leveler) cheapestSwap(from, to *node, gives, takes []rankedPart) (give, take *part) {
	gap := from.load - to.load
	for _, given := range gives[:min(len(gives), swapSample)] {
		for _, taken := range takes[:min(len(takes), swapSample)] {
			g, t := l.partOf(given), l.partOf(taken)
			shift := 4 * (g.weight - t.weight)
			if shift < gap || shift > 3*gap || give != nil && g.weight+t.weight >= give.weight+take.weight {
				continue
			}
			if l.overloads(g.ledBy(from)-t.ledBy(to), from, to) {
				continue
			}
			switch {
			case g.price(from)+t.price(to) > l.budget, !l.allows(g, from, to), !l.allows(t, to, from):
			case !to.canHold(g):
				to.isFull = true
			case !from.canHold(t):
				from.isFull = true
			default:
				give, take = g, t
			}
		}
	}
	return give, take
}
