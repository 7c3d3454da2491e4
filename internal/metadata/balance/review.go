package balance

import (
	"slices"
)

// Flaw is something in a move that the planner would have avoided.
type Flaw string

// The flaws.
const (
	NoSource      Flaw = "there is no leader to copy from, so the move waits until an old replica leads again"
	ClosedTarget  Flaw = "a new replica is on a broker that is cordoned or has no working disk"
	FewerReplicas Flaw = "the replication factor falls"
	FewerRacks    Flaw = "the replicas will be in fewer racks than they could be"
)

// Flaws returns the partitions whose moves have each flaw. It reads only the ID and To of a move.
func (c *Cluster) Flaws(moves []Move) map[Flaw][]ID {
	targets, flaws, crowded := targetsOf(moves), map[Flaw][]ID{}, c.CrowdedTest()
	for _, p := range c.Partitions {
		to, planned := targets[p.ID]
		if !planned {
			continue
		}
		adding := Without(to, p.Replicas...)
		for flaw, found := range map[Flaw]bool{
			NoSource:      p.Leader < 0 && len(adding) > 0,
			ClosedTarget:  slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.Role != Open && slices.Contains(adding, b.ID) }),
			FewerReplicas: len(to) < len(p.Target()),
			FewerRacks:    crowded(to),
		} {
			if found {
				flaws[flaw] = append(flaws[flaw], p.ID)
			}
		}
	}
	return flaws
}

// CrowdedTest returns a function that reports whether replicas share a rack although an open broker's rack has none of them.
// As in a plan, racks count only if every open broker has one.
func (c *Cluster) CrowdedTest() func(replicas []int32) bool {
	rackOf, open := map[int32]string{}, map[string]bool{}
	for _, b := range c.Brokers {
		if rackOf[b.ID] = b.Rack; b.Role == Open {
			open[b.Rack] = true
		}
	}
	return func(replicas []int32) bool {
		used, unused := map[string]bool{}, len(open)
		for _, id := range replicas {
			if open[rackOf[id]] && !used[rackOf[id]] {
				unused--
			}
			used[rackOf[id]] = true
		}
		return !open[""] && !used[""] && len(used) < len(replicas) && unused > 0
	}
}

// Flow is one direction of a broker's replication, which has a throttle of its own.
type Flow struct {
	Broker  int32
	Sending bool
}

// Backlog is what remains to be copied in a flow.
type Backlog struct {
	Bytes      int64
	Partitions []ID // once for each new replica
}

// Backlogs returns what the running moves and the given ones have yet to copy between brokers.
func (c *Cluster) Backlogs(moves []Move) map[Flow]Backlog {
	backlogs, pending := map[Flow]Backlog{}, c.pending(moves, nil)
	for _, to := range c.Brokers {
		for _, t := range pending[to.ID] {
			if t.local || t.leader < 0 {
				continue
			}
			for _, f := range []Flow{{to.ID, false}, {t.leader, true}} {
				backlogs[f] = Backlog{backlogs[f].Bytes + t.bytes, append(backlogs[f].Partitions, t.ID)}
			}
		}
	}
	return backlogs
}

// CopySeconds returns how long the busiest flow needs at a throttle in bytes per second, if nothing more is written.
func (c *Cluster) CopySeconds(moves []Move, rate int64) float64 {
	var most int64
	for _, b := range c.Backlogs(moves) {
		most = max(most, b.Bytes)
	}
	return float64(most) / float64(max(rate, 1))
}
