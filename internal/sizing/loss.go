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

// serve elects as package standing does: the first replica in sync, and a drained one only if there is no other.
func (m *model) serve(p *part, o outage) service {
	var s service
	var buffer [8]int32
	inSync, live := buffer[:0], 0
	for _, id := range p.Replicas {
		n := m.byID[id]
		if o[n.index] {
			continue
		}
		live++
		if p.Leader < 0 || !slices.Contains(p.ISR, id) {
			continue
		}
		inSync = append(inSync, id)
		if s.leader == nil || id == p.Leader || s.leader.ID != p.Leader && s.leader.IsDrained && !n.IsDrained {
			s.leader = n
		}
	}
	if live < len(p.Replicas) { // a drained broker returns to the ISR when another replica fails
		for _, id := range p.Replicas {
			if n := m.byID[id]; n.IsDrained && !o[n.index] && !slices.Contains(inSync, id) {
				inSync = append(inSync, id)
			}
		}
	}
	s.out = p.rate*float64(live-1) + p.reads
	if p.topic.IsTiered {
		s.out += p.rate
	}
	switch {
	case s.leader == nil || len(inSync) < min(p.topic.MinISR, len(p.Replicas)) || !m.Racks.Accepts(inSync):
		s.writes = No
	case p.limit == UnknownLimit:
		s.writes = Unknown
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
		losses = append(losses, m.judgeLoss([]*node{n}, n.parts, writes))
	}
	zones := m.listZones()
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		loss := m.judgeLoss(zones[zone], zoneParts[zone], writes)
		loss.Zone = zone
		losses = append(losses, loss)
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
		compareBools(a.RebuiltFits == No, b.RebuiltFits == No), compareBools(a.NetworkFits == No, b.NetworkFits == No),
		cmp.Compare(traffic(a), traffic(b)), cmp.Compare(a.Fullest, b.Fullest))
}

// judgeLoss visits only the partitions of the lost brokers. writesNow counts all partitions by their verdict.
func (m *model) judgeLoss(lost []*node, affected []*part, writesNow map[Verdict]int) Loss {
	var loss Loss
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
	loss.Stopped, loss.LosesQuorum = writes[No], m.losesQuorum(then)
	switch {
	case loss.Stopped > 0 || loss.LosesQuorum:
		loss.WritesGoOn = No
	case writes[Unknown] > 0:
		loss.WritesGoOn = Unknown
	default:
		loss.WritesGoOn = Yes
	}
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
	loss.NetworkFits = judge(loss.Network, 1, m.lacksTraffic())
	m.rebuild(&loss, then, affected)
	return loss
}

func (m *model) lacksTraffic() bool {
	return m.IsUncertain || m.report.Unmeasured > 0 || !m.report.Reads.IsKnown()
}

// losesQuorum takes a controller that is no broker to be alive, and to be in none of the brokers' zones.
func (m *model) losesQuorum(o outage) bool {
	lost := 0
	for _, id := range m.Voters {
		if n := m.byID[id]; n != nil && o[n.index] {
			lost++
		}
	}
	return lost > 0 && 2*lost >= len(m.Voters)
}
