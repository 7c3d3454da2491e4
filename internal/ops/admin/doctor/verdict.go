package doctor

import (
	"slices"
	"strings"

	"weir/internal/ops/admin"
)

// merge adds the findings of one check to the earlier ones. A finding whose nodes all have an earlier one is an effect of that.
func merge(earlier, found []Finding) []Finding {
	causeOf := func(id int32) int {
		return slices.IndexFunc(earlier, func(f Finding) bool { return slices.Contains(f.Nodes, id) })
	}
	var causes []Finding
	for _, f := range found {
		if len(f.Nodes) == 0 || slices.ContainsFunc(f.Nodes, func(id int32) bool { return causeOf(id) < 0 }) {
			causes = append(causes, f)
		} else {
			earlier[causeOf(f.Nodes[0])].absorb(f)
		}
	}
	return append(earlier, shorten(causes)...)
}

func (f *Finding) absorb(effect Finding) {
	f.Severity = max(f.Severity, effect.Severity)
	f.Why += ". Also, " + effect.Title
	if !f.namesEffectsOnly {
		f.Why += ": " + effect.Why
	}
	for i, fix := range effect.Cures {
		guess := i == 0 && fix.Command == "" // it says where to look for the cause, which is known
		if !guess && !slices.Contains(f.Cures, fix) {
			f.Cures = append(f.Cures, fix)
		}
	}
}

// missingReplicas returns the brokers whose replicas of some partitions are out of service or out of sync.
func (c *Cluster) missingReplicas(partitions []Partition) (ids []int32) {
	for _, p := range partitions {
		for _, id := range p.Replicas {
			failed := c.Role(p, id) > admin.Lagging || slices.Contains(p.Damaged, id)
			lags := p.Leader >= 0 && c.Role(p, id) == admin.Lagging // without a leader, no replica can catch up
			if (failed || lags && !c.canSpare(p, id)) && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// orderFixes puts the fixes that lose data last, and labels their costs.
func orderFixes(fixes []Cure) []Cure {
	var harmless, lossy []Cure
	for _, fix := range fixes {
		if fix.LosesData {
			fix.Cost = "loses data: " + fix.Cost
			lossy = append(lossy, fix)
		} else {
			harmless = append(harmless, fix)
		}
	}
	if len(harmless) > 0 {
		harmless[0].What = strings.TrimPrefix(strings.TrimPrefix(harmless[0].What, "or, "), "or ")
	}
	return append(harmless, lossy...)
}

// Unhealthy reports whether a finding fails a health check: clients suffer, a node or a replica is out of service, or a part of the
// cluster is unknown. A risky setting does not, because scripts wait for health between restarts.
func (f Finding) Unhealthy() bool {
	return f.Severity == Broken && !f.Imminent || len(f.Nodes) > 0 || f.incomplete
}

// unexplained keeps a cluster from passing for healthy when a partition has a fault that no check has a cause for.
func unexplained(c *Cluster) []Finding {
	var faulty []Partition
	c.EachPartition(func(t Topic, p Partition) {
		if c.ObservedHealth(t, p) >= admin.UnderReplicated {
			faulty = append(faulty, p)
		}
	})
	if faulty == nil {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: "replicas of " + some(faulty) + " are out of service", Nodes: c.missingReplicas(faulty),
		Why:   "the metadata says so, although their brokers report no fault",
		Cures: []Cure{{What: "run weir doctor again; if this lasts, run weir doctor partition " + faulty[0].String() + ", and read its brokers' logs"}},
	}}
}
