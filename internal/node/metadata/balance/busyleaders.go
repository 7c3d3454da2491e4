package balance

import (
	"math"
	"slices"
)

// maxLeaderPasses bounds the passes over all busy partitions. Each carries traffic one broker further.
const maxLeaderPasses = 8

// levelBusyLeaders evens out the traffic that the brokers lead, and the number of leaders as far as that allows.
// Unless a new choice is required, it must be worthwhile. It reports whether it has made one.
func (pl *planner) levelBusyLeaders(required bool, caution float64) (changed bool) {
	before, skewBefore := pl.newProfile((*part).preferredLeader), pl.leaderSkew()
	// Traffic justifies uneven counts, so only a large and needless difference is a reason to change leaders.
	skewMargin := 2 + float64(len(pl.parts))/float64(len(pl.open))/2
	if !required && before.isEven(pl.tolerance) && skewBefore <= skewMargin {
		return false
	}
	saved, s := pl.saveLayout(), pl.newLeaderShifter(before.noise)
	pl.levelLeaders(func(*part) bool { return true })
	pl.separateLargest(s.high)
	s.shift()
	after := pl.newProfile((*part).preferredLeader)
	if after.busiest() > min(before.busiest()+before.noise, float64(pl.maxLed)) { // shifting alone cannot do harm
		pl.restoreLayout(saved)
		s.shift()
		after = pl.newProfile((*part).preferredLeader)
	}
	if len(pl.busy) < len(pl.parts) {
		pl.levelLeaders(func(p *part) bool { return p.Rate == 0 })
	}
	if required || skewBefore > skewMargin+4*pl.leaderSkew() || pl.isWorthwhile(before, after, caution) {
		return true
	}
	pl.restoreLayout(saved)
	return false
}

// leaderSkew returns how many more partitions the open broker with the most leads than the one with the fewest.
func (pl *planner) leaderSkew() float64 {
	counts := make([]float64, len(pl.nodes))
	for _, p := range pl.parts {
		for _, n := range p.preferredLeader() {
			counts[n.index]++
		}
	}
	most, fewest := 0.0, math.Inf(1)
	for _, n := range pl.open {
		most, fewest = max(most, counts[n.index]), min(fewest, counts[n.index])
	}
	return most - fewest
}

// leaderShifter passes the leaderships of busy partitions to less busy followers.
type leaderShifter struct {
	*planner
	low, high int64 // a broker that leads traffic between these needs no change
}

func (pl *planner) newLeaderShifter(noise float64) leaderShifter {
	share := pl.evenShare()
	slack := share*pl.tolerance/2 + noise/4
	return leaderShifter{pl, int64(share - slack), min(int64(share+slack), pl.maxLed)}
}

// shift never makes the busiest broker busier.
func (s leaderShifter) shift() {
	for range maxLeaderPasses {
		if progress := s.pass(); !progress {
			break
		}
	}
	s.relieveBusiest(s.high)
}

// pass offers each partition to its followers, the busiest first, and reports whether any leader changed.
func (s leaderShifter) pass() (progress bool) {
	largest := make([]int64, len(s.nodes)) // by broker: the busiest partition that it keeps
	for _, p := range s.busy {
		if len(p.on) == 0 {
			continue
		}
		if from := p.on[0]; p.healthy && from.Role == Open {
			high := max(s.high, s.ceiling(largest[from.index]))
			to := p.leastBusyReplica()
			needed := from.led > high || to.led < s.low && from.led <= s.high
			if needed && to.led+p.Rate < from.led {
				p.lead(to)
				progress = true
			}
		}
		largest[p.on[0].index] = max(largest[p.on[0].index], p.Rate)
	}
	return progress
}

// leastBusyReplica returns the leader, or an open follower that leads less traffic.
func (p *part) leastBusyReplica() *node {
	best := p.on[0]
	for _, n := range p.on[1:] {
		if n.Role == Open && n.led < best.led {
			best = n
		}
	}
	return best
}

// lead makes one of the partition's brokers its preferred leader.
func (p *part) lead(n *node) {
	p.on[0].led -= p.Rate
	n.led += p.Rate
	i := slices.Index(p.on, n)
	p.on[0], p.on[i] = n, p.on[0]
}
