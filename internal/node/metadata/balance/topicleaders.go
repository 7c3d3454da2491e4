package balance

import "slices"

const (
	// maxSpreadRounds bounds the passes over all partitions. In each, a leadership moves at most once.
	maxSpreadRounds = 32
	// Which busy leaderships can be exchanged depends on the sample, so that search need not be complete.
	maxBusyRounds = 3
	maxBusyChecks = 64 // for one exchange
)

// spreader spreads each topic's leaders over the brokers. It passes leaderships around cycles of brokers, most often
// of two, so every broker leads as many partitions as before. No topic gets less even, and one gets more even.
//
// It works on a compact copy of the layout, which refers to everything by index.
type spreader struct {
	*planner
	groups   []replicaGroup
	replicas []candidate // of the partitions whose leader may change
	leaders  []int32     // by partition: the group that leads it, or none
	wanted   []bool      // by partition: its topic is a reason for an exchange
	acts     bool        // the plan has changed something before this step

	traffic []trafficRange // by broker; nil if traffic plays no part
	rates   []int64        // by partition; likewise
	search  cycleSearch
}

// none is the index that refers to nothing.
const none = -1

// replicaGroup is the replicas of one topic on one open broker.
type replicaGroup struct {
	broker  int32
	leaders int32
}

// candidate is a replica that may lead its partition.
type candidate struct {
	part, group int32
	next        int32 // in its list of the search
}

// trafficRange is the traffic that a broker leads, and the limits within which that has to stay.
type trafficRange struct{ led, low, high int64 }

// spreadTopicLeaders is the last step of a plan. It spreads the topics that the plan changes anyway, and in a
// rebalance also the lopsided ones. The others are left alone, so a small gain starts no plan.
// It reports whether it has changed any leader.
func (pl *planner) spreadTopicLeaders() (changed bool) {
	s := newSpreader(pl)
	if !slices.Contains(s.wanted, true) {
		return false
	}
	s.spreadQuiet()
	if pl.busy != nil {
		s.spreadBusy()
		s.spreadQuiet() // ending with the complete search leaves nothing for a second plan
	}
	for i, p := range pl.parts {
		if s.leaders[i] == none {
			continue
		}
		if leader := pl.nodes[s.leaderOf(int32(i))]; leader != p.on[0] {
			p.lead(leader)
			changed = true
		}
	}
	return changed
}

func newSpreader(pl *planner) *spreader {
	count := 0
	for _, p := range pl.parts {
		count += len(p.on)
	}
	s := &spreader{
		planner:  pl,
		groups:   make([]replicaGroup, 0, count),
		replicas: make([]candidate, 0, count),
		leaders:  slices.Repeat([]int32{none}, len(pl.parts)),
		wanted:   make([]bool, len(pl.parts)),
		search:   newCycleSearch(len(pl.nodes)),
	}
	latest := slices.Repeat([]int32{none}, len(pl.nodes))
	for rest := pl.parts; len(rest) > 0; {
		size := 1
		for size < len(rest) && rest[size].Topic == rest[0].Topic {
			size++
		}
		s.addTopic(rest[:size], latest)
		rest = rest[size:]
	}
	if pl.busy != nil {
		even := pl.newLeaderShifter(pl.newProfile((*part).preferredLeader).noise)
		for _, n := range pl.nodes {
			s.traffic = append(s.traffic, trafficRange{n.led, min(n.led, even.low), max(n.led, even.high)})
		}
		s.rates = make([]int64, len(pl.parts))
		for i, p := range pl.parts {
			s.rates[i] = p.Rate
		}
	}
	return s
}

// addTopic takes the partitions of one topic, and each broker's latest group, which it updates.
func (s *spreader) addTopic(parts []*part, latest []int32) {
	first := int32(len(s.groups))
	changed, most := false, 0
	for _, p := range parts {
		changed = changed || p.isChanged()
		if len(p.on) == 0 || p.on[0].Role != Open {
			continue
		}
		for _, n := range p.on {
			if n.Role != Open {
				continue
			}
			if latest[n.index] < first {
				latest[n.index] = int32(len(s.groups))
				s.groups = append(s.groups, replicaGroup{broker: int32(n.index)})
			}
			if p.healthy {
				s.replicas = append(s.replicas, candidate{part: int32(p.index), group: latest[n.index]})
			}
		}
		group := latest[p.on[0].index]
		s.leaders[p.index] = group
		s.groups[group].leaders++
		most = max(most, int(s.groups[group].leaders))
	}
	s.acts = s.acts || changed
	wanted := changed || s.goal == Even && isLopsided(most, len(parts), len(s.open))
	for _, p := range parts {
		s.wanted[p.index] = wanted
	}
}

// isChanged reports whether the plan gives the partition other replicas, or another order of them.
func (p *part) isChanged() bool {
	return p.obstacle == "" && !slices.EqualFunc(p.on, p.Replicas, func(n *node, id int32) bool { return n.ID == id })
}

// isLopsided reports whether a broker that leads so many of a topic's partitions has all, or far more than its share.
func isLopsided(led, partitions, brokers int) bool {
	if led < 2 {
		return false
	}
	share := (partitions + brokers - 1) / brokers
	return led == partitions || led >= share+max(2, share/4)
}

// spreadQuiet exchanges leaderships that carry no traffic, until no exchange is left.
func (s *spreader) spreadQuiet() {
	if len(s.busy) < len(s.parts) {
		s.spread(false, maxSpreadRounds)
	}
}

// spreadBusy exchanges any leaderships, as long as the traffic stays even. Every new sample allows a few more
// exchanges, so they start a plan only if they change over a third of the busy partitions' leaders.
func (s *spreader) spreadBusy() {
	before := slices.Clone(s.leaders)
	s.spread(true, maxBusyRounds)
	changed := 0
	for part, group := range before {
		if group != s.leaders[part] && s.rates[part] > 0 {
			changed++
		}
	}
	if s.acts || changed >= 2+len(s.busy)/3 {
		return
	}
	for part, group := range before {
		if group != none {
			s.pass(int32(part), group)
		}
	}
}

// spread tries an exchange for each follower whose topic would gain by its lead, until a round has made none.
func (s *spreader) spread(withBusy bool, rounds int) {
	for range rounds {
		s.listHandovers(withBusy)
		progress := false
		for i, r := range s.replicas {
			if !s.wanted[r.part] || s.gain(r) <= 0 || !withBusy && s.rate(r.part) > 0 {
				continue
			}
			cycle := s.findCycle(int32(i))
			for _, step := range cycle {
				s.pass(s.replicas[step].part, s.replicas[step].group)
			}
			progress = progress || len(cycle) > 0
		}
		if !progress {
			return
		}
	}
}

// gain is positive if the topic gets more even when the replica takes the lead, and negative if it gets less even.
// It is also negative for the leader.
func (s *spreader) gain(r candidate) int32 {
	return s.groups[s.leaders[r.part]].leaders - s.groups[r.group].leaders - 1
}

// leaderOf returns the broker that leads a partition.
func (s *spreader) leaderOf(part int32) int32 { return s.groups[s.leaders[part]].broker }

func (s *spreader) rate(part int32) int64 {
	if s.rates == nil {
		return 0
	}
	return s.rates[part]
}

// pass gives a partition's leadership to a group.
func (s *spreader) pass(part, group int32) {
	from, to := &s.groups[s.leaders[part]], &s.groups[group]
	from.leaders--
	to.leaders++
	s.leaders[part] = group
	if rate := s.rate(part); rate > 0 {
		s.traffic[from.broker].led -= rate
		s.traffic[to.broker].led += rate
	}
}

// keepsTraffic reports whether a broker may take the leadership of one partition and give up that of another.
func (s *spreader) keepsTraffic(broker, taken, given int32) bool {
	if s.traffic == nil {
		return true
	}
	t := s.traffic[broker]
	led := t.led + s.rate(taken) - s.rate(given)
	return t.low <= led && led <= t.high
}
