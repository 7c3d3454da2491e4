package sizing

import (
	"cmp"
	"maps"
	"slices"
)

// outage says by a node's index whether it is lost or was down before.
type outage []bool

func (m *model) newOutage(lost []*node) outage {
	o := make(outage, len(m.nodes))
	for _, n := range m.nodes {
		o[n.index] = n.IsDown
	}
	for _, n := range lost {
		o[n.index] = true
	}
	return o
}

// service is how a partition works during an outage.
type service struct {
	leader *node // nil without one
	out    float64
	writes Verdict
}

// withSpare is the verdict for writes that wait until a drained broker is in sync again.
const withSpare Verdict = "with a spare"

// serve elects as package standing does: the first replica in sync, and a drained one only if there is no other.
func (m *model) serve(p *part, o outage) service {
	var s service
	var buffer [8]int32
	var spares []int32
	inSync, live := buffer[:0], 0
	for _, id := range p.Replicas {
		n := m.byID[id]
		if o[n.index] {
			continue
		}
		live++
		if p.Leader < 0 || !slices.Contains(p.ISR, id) {
			if n.IsDrained {
				spares = append(spares, id)
			}
			continue
		}
		inSync = append(inSync, id)
		if s.leader == nil || id == p.Leader || s.leader.ID != p.Leader && s.leader.IsDrained && !n.IsDrained {
			s.leader = n
		}
	}
	s.out = Outflow(p.rate, p.reads, live, p.topic.IsTiered)
	accepts := func(isr []int32) bool {
		return len(isr) >= min(p.topic.MinISR, len(p.Replicas)) && m.Racks.Accepts(isr)
	}
	switch {
	case s.leader == nil || !accepts(append(inSync, spares...)):
		s.writes = No
	case p.limit == UnknownLimit:
		s.writes = Unknown
	case !accepts(inSync):
		s.writes = withSpare
	default:
		s.writes = Yes
	}
	return s
}

func (m *model) judgeLosses() {
	now := m.newOutage(nil)
	writes := map[Verdict]int{}
	zoneParts := map[string][]*part{}
	for _, p := range m.parts {
		s := m.serve(p, now)
		writes[s.writes]++
		if s.leader != nil {
			s.leader.led += p.rate
			s.leader.out += s.out
		}
		for _, id := range p.Replicas {
			n := m.byID[id]
			n.in += p.rate
			if list := zoneParts[n.Zone]; len(list) == 0 || list[len(list)-1] != p {
				zoneParts[n.Zone] = append(list, p)
			}
		}
	}
	losses := []Loss{}
	for _, n := range m.nodes {
		losses = append(losses, m.judgeLoss("", []*node{n}, n.parts, writes))
	}
	zones := m.listZones()
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		losses = append(losses, m.judgeLoss(zone, zones[zone], zoneParts[zone], writes))
	}
	slices.SortStableFunc(losses, func(a, b Loss) int { return compareHarm(b, a) })
	m.report.Losses = losses
}

// listZones returns the brokers of each zone, or nothing if there are not several.
func (m *model) listZones() map[string][]*node {
	zones := map[string][]*node{}
	for _, n := range m.nodes {
		zones[n.Zone] = append(zones[n.Zone], n)
	}
	if len(zones) < 2 {
		return nil
	}
	delete(zones, "")
	return zones
}

func compareHarm(a, b Loss) int {
	traffic := func(l Loss) Figure { return cmp.Or(l.Survivor, &Survivor{}).After }
	return cmp.Or(
		compareBools(a.LosesQuorum, b.LosesQuorum), cmp.Compare(a.Stopped, b.Stopped),
		compareBools(a.WritesGoOn != Yes, b.WritesGoOn != Yes),
		compareBools(a.RebuiltFits == No, b.RebuiltFits == No), compareBools(a.NetworkFits == No, b.NetworkFits == No),
		cmp.Compare(traffic(a), traffic(b)), cmp.Compare(a.Fullest, b.Fullest))
}

// judgeLoss visits only the partitions of the lost brokers. writesNow counts all partitions by their verdict.
func (m *model) judgeLoss(zone string, lost []*node, affected []*part, writesNow map[Verdict]int) Loss {
	loss := Loss{Zone: zone}
	for _, n := range lost {
		loss.Brokers = append(loss.Brokers, n.ID)
	}
	now, then := m.newOutage(nil), m.newOutage(lost)
	moreLed, moreOut := make([]float64, len(m.nodes)), make([]float64, len(m.nodes))
	writes := maps.Clone(writesNow)
	count := func(p *part, s service, sign int) {
		writes[s.writes] += sign
		if s.leader != nil {
			moreLed[s.leader.index] += float64(sign) * p.rate
			moreOut[s.leader.index] += float64(sign) * s.out
		}
	}
	for _, p := range affected {
		count(p, m.serve(p, now), -1)
		count(p, m.serve(p, then), 1)
	}
	m.judgeWrites(&loss, then, writes)
	var peak float64
	for i, n := range m.nodes {
		if then[i] || !m.report.Total.Rate.IsKnown() {
			continue
		}
		peak = max(peak, n.in, n.out+moreOut[i])
		if after := Figure(n.led + moreLed[i]); loss.Survivor == nil || after > loss.Survivor.After {
			loss.Survivor = &Survivor{Broker: n.ID, Before: Figure(n.led), After: after}
		}
	}
	loss.Network = figureIf(m.Network > 0 && loss.Survivor != nil, peak/m.Network)
	loss.NetworkFits = compareWithLimit(loss.Network, 1, m.lacksTraffic())
	m.rebuild(&loss, then, affected)
	return loss
}

func (m *model) lacksTraffic() bool {
	return m.IsUncertain || m.LacksReads || m.report.Unmeasured > 0 || !m.report.Reads.IsKnown()
}

// judgeWrites sets the verdict of a loss from those of all partitions.
func (m *model) judgeWrites(loss *Loss, o outage, writes map[Verdict]int) {
	down, apart := m.countVoters(o)
	isMajority := func(voters int) bool { return 2*voters > len(m.Voters) }
	left := len(m.Voters) - down
	loss.Stopped, loss.LosesQuorum = writes[No], down > 0 && !isMajority(left)
	loss.WritesGoOn = Unknown
	switch {
	case loss.Stopped > 0 || loss.LosesQuorum:
		loss.WritesGoOn = No
	case writes[Unknown] > 0 || m.LacksState:
	case writes[withSpare] > 0:
		loss.Condition = SpareCatchesUp
	case len(m.Voters) == 0 || loss.Zone != "" && !isMajority(left-apart):
		loss.Condition = VotersElsewhere
	case loss.Zone != "" && slices.ContainsFunc(m.nodes, func(n *node) bool { return n.Zone == "" && !n.IsDown }):
		loss.Condition = BrokersElsewhere
	default:
		loss.WritesGoOn = Yes
	}
}

// countVoters returns how many are down, and how many of the others are no brokers, so that their zones are unknown.
func (m *model) countVoters(o outage) (down, apart int) {
	for _, id := range m.Voters {
		switch n := m.byID[id]; {
		case slices.Contains(m.DownVoters, id) || n != nil && o[n.index]:
			down++
		case n == nil:
			apart++
		}
	}
	return down, apart
}
