package doctor

import (
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// blockers are the replicas of a partition that are not in sync although their brokers live, and no drain
// keeps them out.
func (c *Cluster) blockers(p Partition) []int32 {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return slices.Contains(p.InSync, id) || !c.Alive(id) || c.canSpare(p, id)
	})
}

// dead says whether a replica of the partition is on a dead broker: then that is the cause of what it lacks.
func (c *Cluster) dead(p Partition) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool { return !c.Alive(id) })
}

// leaderless are partitions that are offline although all their brokers live.
func leaderless(c *Cluster) []Finding {
	var offline []Partition
	c.EachPartition(func(t Topic, p Partition) {
		if c.Health(t, p) == admin.Leaderless && !c.dead(p) {
			offline = append(offline, p)
		}
	})
	if offline == nil {
		return nil
	}
	return []Finding{{
		Severity: Broken, Title: "no leader for " + some(offline), Nodes: c.missingReplicas(offline),
		Why: cli.Count(len(offline), "partition") + " cannot be read or written: the brokers live, but the " +
			"replicas that may lead are in a failed log directory, or may have lost records in a crash",
		Cures: append([]Cure{
			{What: "if a log directory has failed, mend it and restart its broker"},
			{What: "see the active controller's log: it must reach every replica to compare their logs"},
		}, c.electUnclean(offline)...),
	}}
}

// atMinInSync is a clause about the partitions that can lose no further replica while a broker is out of sync; "" without any.
func (c *Cluster) atMinInSync(id int32) string {
	n := 0
	c.EachPartition(func(t Topic, p Partition) {
		isMissing := slices.Contains(p.Replicas, id) && !slices.Contains(p.InSync, id)
		if p.Leader >= 0 && len(p.InSync) == c.Need(t, p) && isMissing {
			n++
		}
	})
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("; one more failure stops writes to %s at min.insync.replicas", cli.Count(n, "partition"))
}

// noSpareReplica are topics that are at min.insync.replicas even with all replicas in sync.
func noSpareReplica(c *Cluster) []Finding {
	var out []Finding
	for _, t := range c.UsersFirst() {
		tight := slices.DeleteFunc(slices.Clone(t.Partitions), func(p Partition) bool {
			n := len(c.targetOf(p))
			return n < 2 || n > t.MinInSync || len(p.InSync) < n
		})
		if len(tight) == 0 {
			continue
		}
		f := Finding{
			Severity: Risk, Title: fmt.Sprintf("%s needs all its replicas (min.insync.replicas=%d)", t.Name, t.MinInSync),
			Why: "when one broker stops, even for a restart, writes are refused by " + some(tight) +
				", and consumers see no new records there",
		}
		if len(c.Living()) > t.MinInSync {
			f.Cures = append(f.Cures, c.raise(tight, t.MinInSync+1))
		}
		f.Cures = append(f.Cures, Cure{
			What: "lower min.insync.replicas", Cost: "an acknowledged record may have a copy less",
			Command: c.setTopic(t.Name, fmt.Sprintf("min.insync.replicas=%d", len(c.targetOf(tight[0]))-1)),
		})
		out = append(out, f)
	}
	return out
}

// stalledWatermark is the effect on consumers of fewer in-sync replicas than min.insync.replicas.
const stalledWatermark = "the high watermark does not advance either, so consumers do not see the latest records, " +
	"and after a restart or weir recover-quorum they may see none"

// shortOfInSync are partitions that refuse writes although all their brokers live.
func shortOfInSync(c *Cluster) []Finding {
	var short []Partition
	var topics []string
	c.EachPartition(func(t Topic, p Partition) {
		if c.Health(t, p) == admin.BelowMinISR && !c.dead(p) {
			short, topics = append(short, p), append(topics, t.Name)
		}
	})
	if short == nil {
		return nil
	}
	p, behind := short[0], c.missingReplicas(short)
	check := Cure{What: fmt.Sprintf("check the logs and disks of brokers %v: they are running but lag behind", behind)}
	return []Finding{{
		Severity: Broken, Nodes: behind,
		Title: fmt.Sprintf("%s of %s %s writes",
			cli.Count(len(short), "partition"), some(slices.Compact(topics)), verbFor(len(short), "refuses", "refuse")),
		Why: fmt.Sprintf("%d replicas must be in sync (min.insync.replicas); %s has %d, and waits for %v; %s",
			c.Need(*c.Topic(p.Topic), p), p, len(p.InSync), c.blockers(p), stalledWatermark),
		Cures: append([]Cure{check}, c.acceptFewer(short)...),
	}}
}

// lagging brokers live, but some of their replicas are not in sync.
func lagging(c *Cluster) []Finding {
	behind := map[int32][]Partition{}
	c.EachPartition(func(t Topic, p Partition) {
		if c.Health(t, p) != admin.UnderReplicated {
			return
		}
		for _, id := range c.blockers(p) {
			if !slices.Contains(p.Damaged, id) && !c.comes(p, id) {
				behind[id] = append(behind[id], p)
			}
		}
	})
	var out []Finding
	for _, b := range c.Brokers {
		if len(behind[b.ID]) == 0 {
			continue
		}
		out = append(out, Finding{
			Severity: Risk, Title: fmt.Sprintf("broker %d does not keep up with %s",
				b.ID, cli.Count(len(behind[b.ID]), "partition")),
			Why:   "its replicas are not in sync: " + some(behind[b.ID]) + c.atMinInSync(b.ID),
			Cures: []Cure{{What: "wait, if it has just started; otherwise check its disk, its network and its log"}},
			Nodes: []int32{b.ID},
		})
	}
	return out
}

// singleReplicas are topics that one dead broker takes away, in a cluster where that need not be. Internal topics come first:
// all consumers, or all transactions, depend on them.
func singleReplicas(c *Cluster) []Finding {
	targets := c.openBrokers()
	if len(targets) < 2 {
		return nil
	}
	const internalRisk = "consumer groups, share groups, transactions or tiered topics stop when one broker does"
	var out []Finding
	if names, alone := c.unreplicated(func(t Topic) bool { return t.Internal && !c.gainsReplicas(t) }); alone != nil {
		out = append(out, Finding{
			Severity: Risk, Title: "one replica only: " + some(names), Why: internalRisk,
			Cures: []Cure{c.raise(alone, min(config.DefaultReplicas, len(targets)))},
		})
	}
	if names, alone := c.unreplicated(func(t Topic) bool { return !t.Internal }); alone != nil {
		out = append(out, Finding{
			Severity: Risk, Title: "one replica only: " + some(names),
			Why: fmt.Sprintf("when its broker is down, a partition is too, and when its disk is lost, "+
				"so are the records (%s)", cli.Count(len(alone), "partition")),
			Cures: []Cure{c.raise(alone, min(config.DefaultReplicas, len(targets)))},
		})
	}
	if names, alone := c.unreplicated(func(t Topic) bool { return t.Internal && c.gainsReplicas(t) }); alone != nil {
		out = append(out, Finding{
			Severity: Advice, Title: "the controller is adding replicas to " + some(names),
			Why: fmt.Sprintf("%s still %s one replica; until that changes, %s",
				cli.Count(len(alone), "partition"), verbFor(len(alone), "has", "have"), internalRisk),
			Cures: []Cure{{What: "wait, and stop no broker: it begins ten seconds after a broker joins, and copies ten partitions at a time"}},
		})
	}
	return out
}

// unreplicated returns the matching topics that have partitions with one replica, and those partitions.
func (c *Cluster) unreplicated(match func(Topic) bool) (names []string, alone []Partition) {
	for _, t := range c.Topics {
		if !match(t) {
			continue
		}
		n := len(alone)
		for _, p := range t.Partitions {
			if len(c.targetOf(p)) == 1 && p.Leader >= 0 {
				alone = append(alone, p)
			}
		}
		if len(alone) > n {
			names = append(names, t.Name)
		}
	}
	return names, alone
}
