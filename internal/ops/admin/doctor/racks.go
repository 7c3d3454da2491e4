package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

const rackKey = "broker.rack"

var rackKeys = []string{config.KeyMinRacks, config.KeyMinRacksStrict, rackKey}

var rackNoticeRules = []noticeRule{
	{
		kind: notice.TooFewRacks, severity: Risk, state: true, title: "partitions of broker %s are in sync in too few racks",
		effect: "the loss of one more site can lose acknowledged records, or writes are refused",
		fix:    "bring the brokers of the other racks back, or place replicas there",
		refine: refineTooFewRacks,
	},
}

// refineTooFewRacks makes the finding an effect of the brokers that have left those ISRs.
func refineTooFewRacks(c *Cluster, n Notice, f *Finding) bool {
	rule := c.rackRule()
	var short []Partition
	c.EachPartition(func(_ Topic, p Partition) {
		if p.Leader == n.Broker && !rule.Met(p.InSync) {
			short = append(short, p)
		}
	})
	f.Nodes = c.missingReplicas(short)
	return true
}

// controllerRacks reads the racks of the voters, which only their own listeners tell.
func (r *reader) controllerRacks(ctx context.Context) error {
	var failed failures
	r.Settings = map[int32]Settings{}
	for _, v := range r.Quorum.Voters {
		if slices.Contains(r.deadVoters(), v) {
			continue
		}
		req := client.ConfigsRequest(rackKeys, client.BrokerResource(v.ID))
		if resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", v.ID, req); err != nil {
			failed.add(v.ID, err)
		} else {
			r.Settings[v.ID] = settingsOf(resp.Resources[0])
		}
	}
	return failed.err()
}

// rackRule returns weir.min.insync.racks with the racks of all nodes that are known. A value in a file is not in force.
func (c *Cluster) rackRule() racks.Rule {
	cluster, byNode := map[string]string{}, map[int32]string{}
	for _, id := range slices.Sorted(maps.Keys(c.Settings)) {
		byNode[id] = c.Settings[id][rackKey].Value
		for key, s := range c.Settings[id] {
			if slices.Contains(rackKeys, key) && !s.InFile {
				cluster[key] = s.Value
			}
		}
	}
	for _, b := range c.Brokers {
		byNode[b.ID] = b.Rack
	}
	return racks.Parse(cluster, byNode)
}

func brokersWithoutRack(c *Cluster) []Finding {
	rule := c.rackRule()
	var ids []int32
	for _, b := range c.Brokers {
		if b.Alive() && b.Rack == "" {
			ids = append(ids, b.ID)
		}
	}
	if len(ids) == 0 || !rule.On() && len(ids) == len(c.Living()) {
		return nil
	}
	f := Finding{
		Severity: Risk, Title: fmt.Sprintf("brokers %v have no rack", ids),
		Why:   "their replicas count for no site under " + config.KeyMinRacks,
		Cures: []Cure{{What: "set broker.rack in their files, and restart them one at a time"}},
	}
	if !rule.On() {
		f.Severity = Advice
		f.Why = "the others have one, so these count as a rack of their own, and can get more than their share"
	}
	return []Finding{f}
}

// replicasByRack reports partitions that are placed so that they cannot outlive a site.
func replicasByRack(c *Cluster) (out []Finding) {
	rule := c.rackRule()
	var few, fragile []Partition
	c.EachPartition(func(t Topic, p Partition) {
		_, moving := c.Reassignment(p)
		survivors, _ := rule.Survivors(p.Replicas)
		switch {
		case !rule.On() || moving:
		case !rule.Met(p.Replicas):
			few = append(few, p)
		case survivors < c.Need(t, p):
			fragile = append(fragile, p)
		}
	})
	if len(few) > 0 {
		f := Finding{
			Severity: Risk, Title: fmt.Sprintf("the replicas of %s are in fewer than %d racks",
				cli.Count(len(few), "partition"), rule.Min),
			Why: "fewer sites acknowledge their writes than " + config.KeyMinRacks + " asks for: " + some(few), Cures: c.spreadOverSites(rule, few),
		}
		if rule.Strict {
			f.Severity, f.Why = Broken, "the rule about racks is strict, so they refuse writes: "+some(few)
		}
		out = append(out, f)
	}
	if len(fragile) > 0 {
		survivors, site := rule.Survivors(fragile[0].Replicas)
		out = append(out, Finding{
			Severity: Risk, Title: cli.Count(len(fragile), "partition") +
				" would refuse writes after the loss of one site",
			Why: fmt.Sprintf("fewer than min.insync.replicas would remain; %s keeps %s without rack %q: %s",
				fragile[0], cli.Count(survivors, "replica"), site, some(fragile)),
			Cures: c.spreadOverSites(rule, fragile),
		})
	}
	return out
}

// spreadOverSites adds the replicas that the partitions lack.
func (c *Cluster) spreadOverSites(rule racks.Rule, partitions []Partition) []Cure {
	m, load := c.movable(partitions), map[int32]int{}
	var moves []balance.Move
	for _, p := range m.Partitions {
		var fitting []int32
		for _, b := range m.Brokers {
			if b.Role == balance.Open && p.Bytes <= b.Space {
				fitting = append(fitting, b.ID)
			}
		}
		move := balance.Move{ID: p.ID, From: p.Replicas, To: rule.Spread(p.Replicas, fitting, c.Topic(p.Topic).MinInSync, load)}
		for _, id := range move.Adding() {
			m.Broker(id).Space -= p.Bytes
		}
		if len(move.To) > len(move.From) {
			moves = append(moves, move)
		}
	}
	if len(moves) == 0 {
		return []Cure{{What: "start more brokers in the other sites, and give these partitions replicas there"}}
	}
	return []Cure{{
		What: "add replicas in other sites" + inParts(len(moves), maxCommandItems),
		Cost: c.addRisks(copyCost, moves), Command: c.execute(moves),
	}}
}

// shortOfRacks reports the partitions that the strict rule has stopped. Brokers report those that go on in a notice.
func shortOfRacks(c *Cluster) []Finding {
	rule := c.rackRule()
	var stopped []Partition
	c.EachPartition(func(_ Topic, p Partition) {
		if p.Leader >= 0 && !rule.Accepts(p.InSync) && rule.Met(p.Replicas) {
			stopped = append(stopped, p)
		}
	})
	if len(stopped) == 0 {
		return nil
	}
	return []Finding{{
		Severity: Broken,
		Nodes:    c.missingReplicas(stopped),
		Title: fmt.Sprintf("%s %s writes until another site is in sync",
			cli.Count(len(stopped), "partition"), verbFor(len(stopped), "refuses", "refuse")),
		Why: fmt.Sprintf("%s=%d is strict: %s; %s", config.KeyMinRacks, rule.Min, some(stopped), stalledWatermark),
		Cures: []Cure{{What: "bring the other site back"}, {
			What: "or let writes continue without it", Cost: "records that only the remaining site has are lost with it",
			Command: c.setDefault(config.KeyMinRacksStrict + "=false"),
		}},
	}}
}

// votersByRack reports a site without which the controllers have no majority. It judges the voters whose racks are known.
func votersByRack(c *Cluster) []Finding {
	rule := c.rackRule()
	var voters []int32
	for _, v := range c.Quorum.Voters {
		voters = append(voters, v.ID)
	}
	_, site := rule.Survivors(voters)
	there := slices.DeleteFunc(slices.Clone(voters), func(id int32) bool { return rule.Rack(id) != site })
	if site == "" || 2*(len(voters)-len(there)) > len(voters) {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: fmt.Sprintf("the controllers have no majority without rack %q", site),
		Why:   fmt.Sprintf("it has %d of %d voters, nodes %v, so no other site could take over if it is lost", len(there), len(voters), there),
		Cures: []Cure{{What: "spread the voters over three sites; the third needs only a small node with process.roles=controller"}},
	}}
}

// lastOfRack returns why stopping a broker would take a rack out of ISRs that need it, or nothing.
func (c *Cluster) lastOfRack(id int32) []string {
	rule := c.rackRule()
	var short []Partition
	c.EachPartition(func(_ Topic, p Partition) {
		others := slices.DeleteFunc(slices.Clone(p.InSync), func(other int32) bool { return other == id || !c.Alive(other) })
		if slices.Contains(p.InSync, id) && len(others) > 0 && !rule.Keeps(append(slices.Clone(others), id), others) {
			short = append(short, p)
		}
	})
	if len(short) == 0 {
		return nil
	}
	effect := "be acknowledged by too few sites"
	if rule.Strict {
		effect = "refuse writes"
	}
	return []string{fmt.Sprintf("%s would %s (%s): %s",
		cli.Count(len(short), "partition"), effect, config.KeyMinRacks, some(short))}
}
