package doctor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

const copyCost = "network and disk while they are copied"

// model returns the planner's view of some partitions and of all that are moving. Brokers with fewer replicas come first, and so win ties.
func (c *Cluster) model(partitions []Partition) *balance.Cluster {
	m, logs := &balance.Cluster{}, map[int32]int{}
	var ids []balance.ID
	for _, p := range partitions {
		ids = append(ids, p.Name())
	}
	for _, r := range c.Reassignments {
		ids = append(ids, r.Name())
	}
	for _, b := range c.Brokers {
		role := balance.Open
		if !b.Alive() || b.Drain != "" {
			role = balance.Closed
		}
		m.Brokers = append(m.Brokers, balance.Broker{ID: b.ID, Rack: b.Rack, Role: role})
		for _, d := range c.Disks[b.ID] {
			ids = slices.AppendSeq(ids, maps.Keys(d.Copies))
			logs[b.ID] += len(d.Logs)
		}
	}
	slices.SortStableFunc(m.Brokers, func(a, b balance.Broker) int { return logs[a.ID] - logs[b.ID] })
	slices.SortFunc(ids, balance.ID.Compare)
	for _, id := range slices.Compact(ids) {
		if p := c.Partition(id.Topic, id.Partition); p != nil {
			m.Partitions = append(m.Partitions, c.Placement(*p))
		}
	}
	m.SetDisks(c.Disks)
	return m
}

// movable returns a model in which a plan can change only the given partitions. Running moves have taken their space.
func (c *Cluster) movable(partitions []Partition) *balance.Cluster {
	m, given := c.model(partitions), map[balance.ID]bool{}
	for _, p := range partitions {
		given[p.Name()] = true
	}
	m.Partitions = slices.DeleteFunc(m.Partitions, func(p balance.Partition) bool { return !given[p.ID] })
	m.MinRacks = c.rackRule().Min
	return m
}

// leftOut is a clause about the partitions that a plan or its command does not cover.
func leftOut(plan balance.Plan) string {
	text := inParts(len(plan.Moves), maxCommandItems)
	if len(plan.Stuck) > 0 {
		text += fmt.Sprintf("; that is not possible now for %s (%s: %s)",
			cli.Count(len(plan.Stuck), "partition"), plan.Stuck[0].ID, plan.Stuck[0].Obstacle)
	}
	return text
}

// replace puts the replicas of a broker that is permanently gone on others.
func (c *Cluster) replace(gone int32, partitions []Partition) []Cure {
	m := c.movable(partitions)
	m.Broker(gone).Role = balance.Leaving
	plan := balance.Replace(m)
	if len(plan.Moves) == 0 {
		return nil
	}
	partitionCount := cli.Count(len(plan.Moves), "partition")
	if len(plan.Moves) > 1 && c.canDecommission(gone, plan) {
		return []Cure{{
			What: fmt.Sprintf("or, if it is permanently gone, decommission it: this shows the plan for its %s, "+
				"and --execute copies them to other brokers", partitionCount),
			Cost:    c.addRisks(copyCost, plan.Moves),
			Command: fmt.Sprintf("weir decommission %d %s", gone, c.ConnectFlags),
		}}
	}
	return []Cure{{
		What: fmt.Sprintf("or, if it is permanently gone, copy its replicas to other brokers (%s)", partitionCount) +
			leftOut(plan),
		Cost: c.addRisks(copyCost, plan.Moves), Command: c.execute(plan.Moves),
	}}
}

// canDecommission reports whether weir decommission would accept a broker. It moves all replicas or none.
func (c *Cluster) canDecommission(gone int32, plan balance.Plan) bool {
	replicas := 0
	c.EachPartition(func(_ Topic, p Partition) {
		if slices.Contains(p.Replicas, gone) {
			replicas++
		}
	})
	isInTheWay := func(b Broker) bool { return b.ID != gone && b.State != admin.Up }
	return len(plan.Moves) == replicas && len(c.Reassignments) == 0 && c.Balancing.Empty() && !c.Unauthorized &&
		!slices.ContainsFunc(c.Brokers, isInTheWay)
}

// raise gives partitions that have fewer than n replicas that many.
func (c *Cluster) raise(partitions []Partition, n int) Cure {
	plan := balance.Resize(c.movable(partitions), "", n)
	return Cure{
		What: fmt.Sprintf("give each partition %d replicas", n) + leftOut(plan),
		Cost: c.addRisks(copyCost, plan.Moves), Command: c.resize(plan.Moves),
	}
}

// openBrokers returns the brokers that accept new replicas.
func (c *Cluster) openBrokers() (ids []int32) {
	for _, b := range c.model(nil).Brokers {
		if b.Role == balance.Open {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// crowdedRacks reports the partitions that a plan would spread over more racks. Between sites, replicasByRack applies instead.
func crowdedRacks(c *Cluster) []Finding {
	if c.rackRule().On() || !c.Balancing.Empty() || len(misspeltRacks(c)) > 0 {
		return nil
	}
	var crowded []Partition
	isCrowded := c.model(nil).CrowdedTest()
	c.EachPartition(func(_ Topic, p Partition) {
		if isCrowded(c.targetOf(p)) {
			crowded = append(crowded, p)
		}
	})
	plan := balance.Spread(c.movable(crowded))
	if len(plan.Moves) == 0 {
		return nil
	}
	var ids []balance.ID
	for _, m := range plan.Moves {
		ids = append(ids, m.ID)
	}
	return []Finding{{
		Severity: Advice, Title: fmt.Sprintf("the replicas of %s share a rack, although another has none",
			cli.Count(len(ids), "partition")),
		Why: "the loss of that rack takes several or all replicas of " + some(ids) +
			"; they were placed by hand, while a rack was down, or before broker.rack was set",
		Cures: []Cure{{
			What: "spread them over the racks" + leftOut(plan),
			Cost: c.addRisks(copyCost, plan.Moves), Command: c.execute(plan.Moves),
		}},
	}}
}

// unevenFactors reports topics whose partitions differ in their number of replicas, unless another check finds the fewest too few.
func unevenFactors(c *Cluster) (out []Finding) {
	for _, t := range c.Topics {
		if t.Internal || slices.ContainsFunc(t.Partitions, func(p Partition) bool { return c.Placement(p).Reassigning() }) {
			continue
		}
		counts, usual := map[int]int{}, 0
		for _, p := range t.Partitions {
			n := len(p.Replicas)
			if counts[n]++; counts[n] > counts[usual] || counts[n] == counts[usual] && n > usual {
				usual = n
			}
		}
		if len(counts) < 2 || c.factorOf(t) <= max(t.MinInSync, 1) {
			continue
		}
		odd := slices.DeleteFunc(slices.Clone(t.Partitions), func(p Partition) bool { return len(p.Replicas) == usual })
		plan := balance.Resize(c.movable(t.Partitions), t.Name, usual)
		out = append(out, Finding{
			Severity: Advice, Title: fmt.Sprintf("the partitions of %s have different numbers of replicas", t.Name),
			Why: fmt.Sprintf("the usual number is %d, but not for %s; an incomplete or repeated reassignment leaves this", usual, some(odd)),
			Cures: []Cure{{
				What: fmt.Sprintf("use a replication factor of %d throughout", usual) + leftOut(plan),
				Cost: c.addRisks("missing replicas are copied", plan.Moves), Command: c.resize(plan.Moves),
			}},
		})
	}
	return out
}

func (c *Cluster) executeFlags() string {
	if len(c.Reassignments) > 0 {
		return "--execute --additional"
	}
	return "--execute"
}

// cancelFlags keeps the throttles if other moves still need them.
func (c *Cluster) cancelFlags(cancelled []Partition) string {
	if min(len(cancelled), maxCommandItems) < len(c.model(nil).Partitions) || !c.Balancing.Empty() {
		return "--cancel --preserve-throttles"
	}
	return "--cancel"
}

// inPlace returns moves that name partitions with the replicas that they have.
func inPlace(partitions []Partition) (moves []balance.Move) {
	for _, p := range partitions {
		moves = append(moves, balance.Move{ID: p.Name(), To: p.Replicas})
	}
	return moves
}

// reassign returns a command with its file inside, or "" without moves.
func (c *Cluster) reassign(flags string, moves []balance.Move, dirs map[balance.Replica]string) string {
	type row struct {
		Topic     string   `json:"topic"`
		Partition int32    `json:"partition"`
		Replicas  []int32  `json:"replicas"`
		Dirs      []string `json:"log_dirs,omitempty"`
	}
	var rows []row
	for _, m := range moves[:min(len(moves), maxCommandItems)] {
		r := row{Topic: m.Topic, Partition: m.Partition, Replicas: m.To}
		if len(dirs) > 0 {
			for _, id := range m.To {
				r.Dirs = append(r.Dirs, cmp.Or(dirs[balance.Replica{ID: m.ID, Broker: id}], admin.AnyDir))
			}
		}
		rows = append(rows, r)
	}
	if len(rows) == 0 {
		return ""
	}
	text, err := json.Marshal(rows)
	if err != nil {
		panic("BUG: " + err.Error()) // numbers and strings
	}
	file := cli.Quote(`{"version":1,"partitions":` + string(text) + "}")
	return fmt.Sprintf("echo %s | weir reassign-partitions %s --reassignment-json-file /dev/stdin %s", file, c.ConnectFlags, flags)
}
