package balance

import (
	"cmp"
	"slices"
)

// wave is a group of moves that finishes before the next begins. The moves of a batch share the throttle, so order
// alone would bring no early relief.
type wave int8

const (
	leadersFirst wave = iota // copies nothing; a plan that ignores traffic has only this wave
	busyCopies
	otherCopies
	leadersLast // their new leader has to give up other partitions first
)

// busyCopiesShare is the part of a plan's bytes that busyCopies may take.
const busyCopiesShare = 1.0 / 6

// orderForRelief sorts moves so that those come first that shift the most traffic for each byte that they copy.
func (pl *planner) orderForRelief(moves []Move, busiest float64) {
	type entry struct {
		index   int
		copied  float64
		shifted float64 // bytes per second
	}
	entries := make([]entry, len(moves))
	var copied, shifted float64
	for i, m := range moves {
		e := entry{index: i}
		for _, id := range m.To {
			if !slices.Contains(m.From, id) {
				e.copied += float64(m.Bytes + 1)
				e.shifted += float64(m.Rate)
			}
		}
		if m.To[0] != m.leader {
			e.shifted += 2 * float64(m.Rate) // a leader also serves the followers and the consumers
		}
		if e.copied > 0 {
			copied, shifted = copied+e.copied, shifted+e.shifted
		}
		entries[i] = e
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(b.shifted*(a.copied+1), a.shifted*(b.copied+1)), a.index-b.index)
	})

	led := map[int32]float64{}
	for _, p := range pl.busy {
		led[p.Leader] += float64(p.Rate)
	}
	var waves [leadersLast + 1][]int
	budget := copied * busyCopiesShare
	for _, e := range entries {
		m := &moves[e.index]
		switch rate := float64(m.Rate); {
		case e.copied == 0 && led[m.To[0]]+rate <= busiest:
			led[m.leader] -= rate
			led[m.To[0]] += rate
		case e.copied == 0:
			m.wave = leadersLast
		case budget > 0 && e.shifted*copied > shifted*e.copied:
			m.wave = busyCopies
			budget -= e.copied
		default:
			m.wave = otherCopies
		}
		waves[m.wave] = append(waves[m.wave], e.index)
	}
	permute(moves, slices.Concat(waves[:]...))
}

// permute puts moves[order[i]] at i, without a second list of moves. It overwrites order.
func permute(moves []Move, order []int) {
	for start := range order {
		i := start
		for order[i] != start {
			next := order[i]
			moves[i], moves[next] = moves[next], moves[i]
			order[i], i = i, next
		}
		order[i] = i
	}
}
