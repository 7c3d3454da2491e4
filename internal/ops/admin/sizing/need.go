package sizing

import (
	"math"
	"slices"
)

// countBrokers assumes that the load is evenly spread over brokers like the smallest one.
func (m *model) countBrokers() {
	need := &m.report.Need
	var stored, in, out float64
	for _, p := range m.parts {
		copies := float64(len(p.target))
		stored += p.afterGrowth * copies
		in += p.rate * copies
		out += Outflow(p.rate, p.reads, len(p.target), p.topic.IsTiered)
		need.Replicas = max(need.Replicas, len(p.target))
	}
	total := m.report.Total
	need.Stored = figureIf(total.Now.IsKnown(), stored)
	need.In, need.Out = figureIf(total.Rate.IsKnown(), in), figureIf(total.Rate.IsKnown(), out)
	need.IsLowerBound = m.report.IsLowerBound || m.Network > 0 && m.lacksTraffic()
	need.CanRemove = Unknown
	m.findSmallestBroker()
	if !need.Stored.IsKnown() || !(need.Usable > 0) {
		return
	}
	need.ForDisks = RoundUp(stored / float64(need.Usable))
	if m.Network > 0 && total.Rate.IsKnown() {
		need.ForNetwork = RoundUp(max(in, out) / m.Network)
	}
	need.Brokers = CountNeeded(need.ForDisks, need.ForNetwork, m.Failures, need.Replicas)
	// Rounding keeps a few small topics with fewer replicas from deciding this.
	zones := len(m.listZones())
	if zones > 1 && math.Round(stored/float64(total.AfterGrowth)) >= float64(zones) {
		need.Zones = zones
		need.Brokers = (need.Brokers + zones - 1) / zones * zones
	}
	m.findRemovable()
}

// CountNeeded returns the brokers that carry a load after some have failed, and give each replica one of its own.
func CountNeeded(forDisks, forNetwork, failures, replicas int) int {
	return max(max(forDisks, forNetwork)+failures, replicas)
}

// Outflow returns what leaders send for writes at a rate: to the followers, to readers, and to remote storage.
func Outflow(rate, reads float64, copies int, isTiered bool) float64 {
	out := rate*float64(copies-1) + reads
	if isTiered {
		out += rate
	}
	return out
}

// RoundUp ignores what only the arithmetic of fractions has added.
func RoundUp(x float64) int { return int(min(max(1, math.Ceil(x-1e-9)), math.MaxInt32)) }

func (m *model) findSmallestBroker() {
	need := &m.report.Need
	need.Size, need.OtherFiles, need.Usable = unknown(), unknown(), unknown()
	var largestDisk float64
	for _, n := range m.nodes {
		var size, otherFiles float64
		for _, v := range n.volumes {
			size += v.size
			otherFiles += v.otherFiles
			largestDisk = max(largestDisk, v.size*(1-m.Headroom)-v.otherFiles)
		}
		usable := Figure(max(size*(1-m.Headroom)-otherFiles, 0))
		if n.volumes[0].isKnown() && (!need.Usable.IsKnown() || usable < need.Usable) {
			need.Size, need.OtherFiles, need.Usable = Figure(size), Figure(otherFiles), usable
		}
	}
	if len(m.parts) > 0 && m.parts[0].afterGrowth > largestDisk {
		need.Oversized = m.parts[0].ID.String()
	}
}

// findRemovable names a broker only on full evidence, and only if its replicas fit without giving up a zone.
func (m *model) findRemovable() {
	need := &m.report.Need
	isUnmeasured := slices.ContainsFunc(m.nodes, func(n *node) bool { return n.IsDown || !n.volumes[0].isKnown() })
	takers := slices.DeleteFunc(slices.Clone(m.nodes), func(n *node) bool {
		return n.IsDrained || !slices.ContainsFunc(n.volumes, (*volume).takesReplicas)
	})
	isOverfull := slices.ContainsFunc(m.report.Disks, func(d Disk) bool { return d.Fits == No })
	switch {
	case need.Brokers >= len(m.nodes) || isOverfull:
		need.CanRemove = No
		return
	case need.IsLowerBound || m.LacksState || isUnmeasured || m.report.Total.Rate == 0:
		return
	}
	need.CanRemove = No
	for _, l := range slices.Backward(m.report.Losses) {
		if l.Zone != "" || l.RebuiltFits != Yes || l.NetworkFits == No || l.LosesQuorum || l.narrows {
			continue
		}
		// A drained or cordoned broker is no spare for the others.
		if len(takers) <= need.Brokers && slices.Contains(takers, m.byID[l.Brokers[0]]) {
			continue
		}
		// A broker that is no controller is easier to remove.
		isEasier := slices.Contains(m.Voters, need.Removable) && !slices.Contains(m.Voters, l.Brokers[0])
		if need.CanRemove == No || isEasier {
			need.CanRemove, need.Removable = Yes, l.Brokers[0]
		}
	}
}
