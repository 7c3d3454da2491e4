package balance

import (
	"math"
	"slices"
)

// cycleSearch is the spreader's graph of brokers. Its edges are handovers: followers that can take the lead without
// making their topic less even.
type cycleSearch struct {
	first      [][]int32 // [a][b]: the start of the list of handovers from a to b; some may be out of date
	neighbours [][]int32 // by broker: those to which it had handovers when they were listed
	reachable  [][]bool  // by broker: all that a failed search has reached from it; nil if that is not known
	maxChecks  int       // handovers that traffic may rule out before a search gives up

	// These belong to one search.
	via        []int32 // by broker: the handover by which it was reached, or none
	queue      []int32
	cycle      []int32
	checksLeft int
	incomplete bool // traffic has ruled out a handover
}

func newCycleSearch(brokers int) cycleSearch {
	g := cycleSearch{
		neighbours: make([][]int32, brokers),
		reachable:  make([][]bool, brokers),
		via:        slices.Repeat([]int32{none}, brokers),
	}
	for range brokers {
		g.first = append(g.first, slices.Repeat([]int32{none}, brokers))
	}
	return g
}

// listHandovers builds the graph. Handovers that gain something come first in their lists, which saves moves.
func (s *spreader) listHandovers(withBusy bool) {
	g := &s.search
	for from, neighbours := range g.neighbours {
		for _, to := range neighbours {
			g.first[from][to] = none
		}
		g.neighbours[from] = neighbours[:0]
	}
	clear(g.reachable)
	g.maxChecks = math.MaxInt
	if withBusy {
		g.maxChecks = maxBusyChecks
	}
	for _, gaining := range []bool{false, true} {
		for i, r := range s.replicas {
			if !withBusy && s.rate(r.part) > 0 {
				continue
			}
			if gain := s.gain(r); gain < 0 || (gain > 0) != gaining {
				continue
			}
			from, to := s.leaderOf(r.part), s.groups[r.group].broker
			if g.first[from][to] == none {
				g.neighbours[from] = append(g.neighbours[from], to)
			}
			s.replicas[i].next = g.first[from][to]
			g.first[from][to] = int32(i)
		}
	}
	s.checks += len(s.replicas) / 8 // these are far cheaper than a placement
}

// findCycle returns the given handover and the fewest others that bring its leader a leadership back, or nil.
// The result is valid until the next call.
func (s *spreader) findCycle(start int32) []int32 {
	g, r := &s.search, s.replicas[start]
	origin, receiver := s.leaderOf(r.part), s.groups[r.group].broker
	if known := g.reachable[receiver]; known != nil && !known[origin] {
		return nil
	}
	for _, broker := range g.queue {
		g.via[broker] = none
	}
	g.queue, g.checksLeft, g.incomplete = g.queue[:0], g.maxChecks, false
	last := s.visit(receiver, start, r.part)
	for i := 0; i < len(g.queue) && last == none && g.checksLeft > 0; i++ {
		last = s.visitNeighbours(g.queue[i], r.part)
	}
	if last == none {
		g.rememberFailure(receiver)
		return nil
	}
	g.cycle = g.cycle[:0]
	for step := last; step != start; step = g.via[s.leaderOf(s.replicas[step].part)] {
		g.cycle = append(g.cycle, step)
	}
	g.cycle = append(g.cycle, start)
	return g.cycle
}

// visit reaches a broker by a handover. It returns the one that closes the cycle from there, or none.
func (s *spreader) visit(broker, via, startPart int32) int32 {
	g := &s.search
	g.via[broker] = via
	g.queue = append(g.queue, broker)
	return s.findHandover(broker, s.leaderOf(startPart), startPart)
}

// visitNeighbours returns the handover that closes the cycle from a neighbour of the broker, or none.
func (s *spreader) visitNeighbours(from, startPart int32) int32 {
	g := &s.search
	for _, to := range g.neighbours[from] {
		if g.via[to] != none || to == s.leaderOf(startPart) {
			continue
		}
		via := s.findHandover(from, to, startPart)
		if via == none {
			continue
		}
		if last := s.visit(to, via, startPart); last != none {
			return last
		}
	}
	return none
}

// findHandover returns a handover from a visited broker to another, or none. It drops those that are out of date.
func (s *spreader) findHandover(from, to, startPart int32) int32 {
	g := &s.search
	taken, closes := s.replicas[g.via[from]].part, to == s.leaderOf(startPart)
	for link := &g.first[from][to]; *link != none && g.checksLeft > 0; {
		s.checks++
		r := &s.replicas[*link]
		if s.leaderOf(r.part) != from || s.gain(*r) < 0 {
			*link = r.next
			continue
		}
		if s.keepsTraffic(from, taken, r.part) && (!closes || s.keepsTraffic(to, r.part, startPart)) {
			return *link
		}
		g.checksLeft--
		g.incomplete = true
		link = &r.next
	}
	return none
}

// rememberFailure spares later searches from the same broker, which would otherwise each cover the whole graph.
func (g *cycleSearch) rememberFailure(receiver int32) {
	if g.incomplete {
		return
	}
	reachable := make([]bool, len(g.via))
	for _, broker := range g.queue {
		reachable[broker] = true
	}
	g.reachable[receiver] = reachable
}
