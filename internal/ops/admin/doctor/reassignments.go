package doctor

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/node/metadata/moving"
	"weir/internal/ops/cli"
)

// comes says whether a reassignment brings a partition to a broker that has no whole copy yet.
func (c *Cluster) comes(p Partition, id int32) bool {
	m, _ := c.Reassignment(p)
	return slices.Contains(m.Adding, id)
}

// targetOf returns a partition's replicas after any reassignment. Meanwhile the metadata lists both old and new ones.
func (c *Cluster) targetOf(p Partition) []int32 { return c.Placement(p).Target() }

// factorOf returns a topic's replication factor after any reassignments.
func (c *Cluster) factorOf(t Topic) int { return t.ReplicationFactor(c.Reassignments...) }

// awaited are the partitions whose reassignment cannot end before a broker has a copy.
func (c *Cluster) awaited(id int32) []Partition {
	var out []Partition
	for _, m := range c.Reassignments {
		if slices.Contains(m.Adding, id) {
			out = append(out, m.Partition)
		}
	}
	return out
}

// cancel ends reassignments that wait for a dead broker, except those whose only replicas in sync are new ones.
func (c *Cluster) cancel(moves []Partition) []Cure {
	moves = slices.DeleteFunc(slices.Clone(moves), func(m Partition) bool {
		p := c.Partition(m.Topic, m.ID)
		return p == nil || !c.Placement(*p).Revertible()
	})
	if len(moves) == 0 {
		return nil
	}
	return []Cure{{
		What:    "or cancel the reassignment: the replicas are again where they were" + inParts(len(moves), maxCommandItems),
		Command: c.cancelMoves(moves, nil),
	}}
}

// moving says whether any replica is on its way to another broker or log directory.
func (c *Cluster) moving() bool {
	return len(c.Reassignments) > 0 || slices.ContainsFunc(c.Brokers, func(b Broker) bool {
		return slices.ContainsFunc(b.Dirs, func(d Dir) bool { return d.Receiving })
	})
}

// orphanThrottles slow replication down although nothing is moved any more.
func orphanThrottles(c *Cluster) []Finding {
	if len(c.Access.Denied) > 0 { // this client cannot see reassignments
		return nil
	}
	if len(c.Throttles) == 0 || c.moving() || !c.Balancing.Empty() {
		return nil
	}
	if slices.ContainsFunc(c.MoveLedger.Disks, func(d moving.DiskCopy) bool { return !c.Alive(d.Broker) }) {
		return nil // the move continues when its broker returns
	}
	f := Finding{
		Severity: Risk, Title: "replication is throttled, although no reassignment goes on",
		Why:   "a replica that falls behind may never catch up. It was left by a reassignment that was not finished with --verify",
		Nodes: c.throttledFollowers(),
	}
	keys := map[[2]string][]string{}
	var order [][2]string
	for _, t := range c.Throttles {
		at := [2]string{t.Entity, t.Name}
		if keys[at] == nil {
			order = append(order, at)
		}
		keys[at] = append(keys[at], t.Key)
	}
	var names, commands []string
	for _, at := range order {
		name := strings.TrimSuffix(at[0], "s") + " " + at[1]
		if at[1] == "" {
			name = "the default of all brokers"
		}
		names = append(names, name)
		commands = append(commands, c.unset(at[0], at[1], keys[at]))
	}
	if !c.MoveLedger.Empty() { // this also puts back the rates that weir move has replaced
		f.Why = "a replica that falls behind may never catch up. It was left by weir move, or a move is about to begin"
		commands = []string{"weir move wait " + c.ConnectFlags}
	}
	f.Cures = []Cure{{
		What: "take it off " + some(names) + inParts(len(commands), maxCommands), Command: chain(commands),
	}}
	return []Finding{f}
}

// throttledFollowers returns the live brokers that lag on throttled topics.
func (c *Cluster) throttledFollowers() []int32 {
	var partitions []Partition
	limited := false // a topic's setting has no effect without a broker's rate
	for _, x := range c.Throttles {
		if x.Entity == "brokers" {
			limited = true
		} else if t := c.Topic(x.Name); t != nil {
			partitions = append(partitions, t.Partitions...)
		}
	}
	return slices.DeleteFunc(c.missingReplicas(partitions), func(id int32) bool { return !limited || !c.Alive(id) })
}

// electPreferred names its partitions while any first replica is out of sync, because an election of all would then fail.
func (c *Cluster) electPreferred(partitions []Partition) (command, rest string) {
	all := true
	c.EachPartition(func(_ Topic, p Partition) {
		all = all && p.Leader >= 0 && len(p.Replicas) > 0 && slices.Contains(p.InSync, p.Replicas[0])
	})
	elect := fmt.Sprintf("weir leader-election %s --election-type preferred", c.ConnectFlags)
	if all {
		return elect + " --all-topic-partitions", ""
	}
	var rows []string
	for _, p := range partitions[:min(len(partitions), maxCommandItems)] {
		rows = append(rows, fmt.Sprintf(`{"topic":%q,"partition":%d}`, p.Topic, p.ID))
	}
	file := cli.Quote(`{"partitions":[` + strings.Join(rows, ",") + "]}")
	return fmt.Sprintf("echo %s | %s --path-to-json-file /dev/stdin", file, elect), inParts(len(partitions), maxCommandItems)
}

// strayLeaders are partitions that could be led by their preferred replica, and are not, so that some brokers do more.
func strayLeaders(c *Cluster) []Finding {
	if keyless, _ := c.listKeyless(); len(keyless) > 0 {
		return nil // an election would take partitions away from clients with tokens
	}
	if len(c.ListDrained()) > 0 {
		return nil // the others lead its share until it returns
	}
	skew, isSkewed := c.FindLeaderSkew()
	if !isSkewed {
		return nil
	}
	stray := skew.Stray
	elect, rest := c.electPreferred(stray)
	return []Finding{{
		Severity: Advice,
		Title: fmt.Sprintf("broker %d leads %d of %d partitions, its share is %.0f",
			skew.Broker, skew.Leads, skew.Partitions, skew.Share),
		Why: fmt.Sprintf("%s %s first replica, which is in sync: %s", cli.Count(len(stray), "partition"),
			verbFor(len(stray), "is not led by its", "are not led by their"), some(stray)),
		Cures: []Cure{{
			What: "let the first replicas lead" + rest, Cost: "clients look for the new leaders, a few milliseconds",
			Command: elect,
		}},
	}}
}
