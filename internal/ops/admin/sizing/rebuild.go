package sizing

import (
	"cmp"
	"slices"
	"sort"
)

// maxCandidates is how many of the emptiest disks are compared for a replica. They may differ in size.
const maxCandidates = 4

// slot is a volume during one rebuild.
type slot struct {
	*volume
	used float64 // as a part of its size
}

// site is the volumes of one zone that take replicas, the emptiest first.
type site struct {
	zone  string
	slots []*slot
}

// listSites returns the sites in the order of their emptiest volumes.
func (m *model) listSites(o outage) (sites []*site) {
	byZone := map[string]*site{}
	for _, n := range m.nodes {
		for _, v := range n.volumes {
			if o[n.index] || n.IsDrained || !v.takesReplicas() {
				continue
			}
			if byZone[n.Zone] == nil {
				byZone[n.Zone] = &site{zone: n.Zone}
				sites = append(sites, byZone[n.Zone])
			}
			byZone[n.Zone].slots = append(byZone[n.Zone].slots, &slot{v, v.use()})
		}
	}
	for _, s := range sites {
		slices.SortFunc(s.slots, func(a, b *slot) int { return cmp.Compare(a.used, b.used) })
	}
	slices.SortFunc(sites, func(a, b *site) int { return cmp.Compare(a.slots[0].used, b.slots[0].used) })
	return sites
}

// rebuild places the lost replicas, the largest first. Like the balancer, it prefers the zones that a partition uses
// least, and there the emptiest disk. A plan of the balancer for every loss would take too long in a large cluster.
func (m *model) rebuild(loss *Loss, o outage, affected []*part) {
	sites := m.listSites(o)
	var fullest float64
	isKnown := m.report.Total.Now.IsKnown()
	var holders, lost []*node
	for _, p := range affected {
		holders, lost = holders[:0], lost[:0]
		for _, id := range p.target {
			if slices.Contains(loss.Brokers, id) {
				lost = append(lost, m.byID[id])
			} else {
				holders = append(holders, m.byID[id])
			}
		}
		for _, from := range lost {
			siteAt, slotAt := choose(sites, holders, p.afterGrowth)
			if siteAt < 0 {
				loss.Stranded++
				continue
			}
			to := sites[siteAt].slots[slotAt]
			zones := countZones(append(holders, to.node))
			narrows := zones < countZones(append(holders, from))
			if narrows && zones < m.Racks.Min {
				loss.Stranded++
				continue
			}
			holders = append(holders, to.node)
			to.used += p.afterGrowth / to.size
			restoreOrder(sites[siteAt].slots, slotAt, func(s *slot) float64 { return s.used })
			restoreOrder(sites, siteAt, func(s *site) float64 { return s.slots[0].used })
			loss.Rebuilt++
			loss.narrows = loss.narrows || narrows
			fullest, isKnown = max(fullest, to.used), isKnown && to.isKnown()
		}
	}
	loss.Fullest = figureIf(isKnown && loss.Rebuilt > 0, fullest)
	switch {
	case loss.Stranded > 0:
		loss.RebuiltFits = No
	case loss.Rebuilt == 0 && !m.LacksState:
		loss.RebuiltFits = Yes
	default:
		loss.RebuiltFits = compareWithLimit(loss.Fullest, 1-m.Headroom, m.report.IsLowerBound)
	}
}

// choose returns the indexes of the site and the slot for a replica, or -1 if every broker has one already.
func choose(sites []*site, holders []*node, bytes float64) (siteAt, slotAt int) {
	siteAt = -1
	var leastShared, unshared int
	var leastUse float64
	for i, s := range sites {
		shared := 0
		for _, n := range holders {
			if n.Zone == s.zone {
				shared++
			}
		}
		if s.zone == "" && len(sites) > 1 { // a broker without a zone may be in any
			shared = len(holders)
		}
		tried := 0
		for j := 0; j < len(s.slots) && tried < maxCandidates; j++ {
			if slices.Contains(holders, s.slots[j].node) {
				continue
			}
			tried++
			use := s.slots[j].used + bytes/s.slots[j].size
			if siteAt < 0 || shared < leastShared || shared == leastShared && use < leastUse {
				siteAt, slotAt, leastShared, leastUse = i, j, shared, use
			}
		}
		if shared == 0 {
			unshared += tried
		}
		if unshared >= maxCandidates {
			break
		}
	}
	return siteAt, slotAt
}

// restoreOrder moves an item of a sorted list to its place, after its key has grown.
func restoreOrder[T any](list []T, at int, key func(T) float64) {
	item, rest := list[at], list[at+1:]
	passed := sort.Search(len(rest), func(i int) bool { return key(rest[i]) > key(item) })
	copy(list[at:], rest[:passed])
	list[at+passed] = item
}

func countZones(nodes []*node) (count int) {
	for i, n := range nodes {
		if n.Zone != "" && !slices.ContainsFunc(nodes[:i], func(o *node) bool { return o.Zone == n.Zone }) {
			count++
		}
	}
	return count
}
