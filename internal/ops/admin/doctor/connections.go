package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/common/protocol/reach"
	"weir/internal/ops/cli"
)

// failingConnections has findings for each listener and kind of failure. It sets no Nodes, because all of them are
// in service: a script that waits for health between restarts must be able to roll out the fix.
func failingConnections(c *Cluster) []Finding {
	var out []Finding
	for _, role := range []reach.Role{reach.Controller, reach.Broker} {
		for _, outcome := range []reach.Outcome{reach.Rejected, reach.BadAddress, reach.NoResponse} {
			for _, failed := range splitByDirection(c.Connections.list(role, outcome)) {
				out = append(out, explainConnections(failed))
			}
		}
	}
	return out
}

// list returns some of the attempts, in the order of their destinations.
func (all Connections) list(role reach.Role, outcome reach.Outcome) []reach.Attempt {
	attempts := slices.DeleteFunc(slices.Collect(maps.Values(all)), func(a reach.Attempt) bool {
		return a.Role != role || a.Outcome != outcome
	})
	slices.SortFunc(attempts, func(a, b reach.Attempt) int {
		return cmp.Or(cmp.Compare(a.To, b.To), cmp.Compare(a.From, b.From))
	})
	return attempts
}

// splitByDirection separates a node's own attempts from those at it, if it takes part in all of them. One bad
// certificate fails in both directions, and a single finding would name all nodes alike.
func splitByDirection(failed []reach.Attempt) [][]reach.Attempt {
	if len(failed) == 0 {
		return nil
	}
	for _, id := range []int32{failed[0].From, failed[0].To} {
		outgoing := slices.DeleteFunc(slices.Clone(failed), func(a reach.Attempt) bool { return a.From != id })
		incoming := slices.DeleteFunc(slices.Clone(failed), func(a reach.Attempt) bool { return a.To != id })
		if len(outgoing) > 0 && len(incoming) > 0 && len(outgoing)+len(incoming) == len(failed) {
			return [][]reach.Attempt{incoming, outgoing}
		}
	}
	return [][]reach.Attempt{failed}
}

func explainConnections(failed []reach.Attempt) Finding {
	maxExamples := 3
	if failed[0].Outcome == reach.Rejected { // these errors are long, and mostly alike
		maxExamples = 1
	}
	var from, to []int32
	why := "their open connections still work, but a failover or a restart needs new ones"
	if !slices.ContainsFunc(failed, func(a reach.Attempt) bool { return !a.ViaBootstrap }) {
		why = "a failover would depend on controller.quorum.bootstrap.servers, which has other addresses"
	}
	for _, a := range failed {
		from = append(from, a.From)
		if len(to) > 0 && to[len(to)-1] == a.To {
			continue
		}
		to = append(to, a.To)
		if len(to) <= maxExamples {
			why += fmt.Sprintf(". From node %d to %s", a.From, escape.Text(a.Cause))
		}
	}
	slices.Sort(from)
	sources, targets := nameIDs("node", slices.Compact(from)), nameIDs(string(failed[0].Role), to)
	f := Finding{Severity: Risk, Title: sources + " cannot open new connections to " + targets, Why: why}
	address := Cure{What: "correct advertised.listeners of " + targets + ", and restart one node at a time"}
	if failed[0].Role == reach.Controller {
		address.What = "correct controller.quorum.voters of " + sources + ", if that is set, " +
			"or advertised.listeners of " + targets + ", and restart one node at a time"
	}
	switch failed[0].Outcome {
	case reach.Rejected:
		f.Title = sources + " cannot authenticate with " + targets
		f.Cures = []Cure{
			{What: "if the nodes' password was changed in the cluster, set the one in their sasl.jaas.config again"},
			{What: "or renew the certificate or correct the setting that the error names; " +
				`see docs/reference/authentication.md, "Between nodes"`},
		}
	case reach.NoResponse:
		f.Title = sources + " cannot reach " + targets + " in time"
		f.Cures = []Cure{{What: "check the firewalls and routes between these nodes"}, address}
	default:
		f.Cures = []Cure{{What: "check DNS and the firewalls; if a node has just moved, wait for DNS"}, address}
	}
	return f
}

// nameIDs returns "node 1" or "nodes 1, 2".
func nameIDs(kind string, ids []int32) string {
	return cli.Plural(len(ids), kind) + " " + some(ids)
}

// network predicts new connections to one kind of listener. Not every pair of nodes was tried, so a node that failed
// all its attempts is taken to fail everywhere, and so is one that no working node could reach.
type network struct {
	role     reach.Role
	attempts Connections
	// Both are true for a node if any attempt did not fail, and lack the nodes of which nothing is known.
	connects, accepts map[int32]bool
}

func (all Connections) predict(role reach.Role) network {
	n := network{role: role, attempts: all, connects: map[int32]bool{}, accepts: map[int32]bool{}}
	for link, a := range all {
		if link.Role == role && link.From != link.To {
			n.connects[link.From] = n.connects[link.From] || !blocks(a)
		}
	}
	for link, a := range all {
		if link.Role == role && link.From != link.To && n.connects[link.From] {
			n.accepts[link.To] = n.accepts[link.To] || !blocks(a)
		}
	}
	return n
}

func blocks(a reach.Attempt) bool { return a.Outcome.Failed() && !a.ViaBootstrap }

func (n network) canConnect(from, to int32) bool {
	if from == to {
		return true
	}
	if a, tried := n.attempts[reach.Link{From: from, To: to, Role: n.role}]; tried {
		return !blocks(a)
	}
	connects, sourceKnown := n.connects[from]
	accepts, targetKnown := n.accepts[to]
	return (connects || !sourceKnown) && (accepts || !targetKnown)
}

const seeDoctor = "; weir doctor names the cause"

// risksToElection concerns only the quorum's leader: if another node stops, the open connections suffice.
func (c *Cluster) risksToElection(id int32) []string {
	left := slices.DeleteFunc(c.workingVoters(), func(voter int32) bool { return voter == id })
	majority := len(c.Quorum.Voters)/2 + 1
	if id != c.Quorum.Leader || len(left) < majority {
		return nil
	}
	n := c.Connections.predict(reach.Controller)
	// A candidate connects to the voters to ask for their votes, and they connect to it to fetch.
	electable := slices.DeleteFunc(slices.Clone(left), func(candidate int32) bool {
		followers := slices.DeleteFunc(slices.Clone(left), func(voter int32) bool {
			return !n.canConnect(candidate, voter) || !n.canConnect(voter, candidate)
		})
		return len(followers) < majority
	})
	if len(electable) == 0 {
		return []string{nameIDs("controller", left) +
			" could not elect a leader, because they cannot open new connections to each other" + seeDoctor}
	}
	cutOff := slices.DeleteFunc(c.Living(), func(broker int32) bool {
		lost := slices.ContainsFunc(electable, func(leader int32) bool { return !n.canConnect(broker, leader) })
		return broker == id || !lost
	})
	if len(cutOff) > 0 {
		return []string{nameIDs("broker", cutOff) +
			" could be fenced, for lack of a new connection to the next active controller" + seeDoctor}
	}
	return nil
}

// risksToReplication names the partitions that a node leads, and whose next leader too few followers could connect to.
func (c *Cluster) risksToReplication(id int32) []string {
	n := c.Connections.predict(reach.Broker)
	var stuck []Partition
	c.EachPartition(func(t Topic, p Partition) {
		if p.Leader != id {
			return
		}
		left := slices.DeleteFunc(slices.Clone(p.Replicas), func(replica int32) bool {
			return replica == id || !c.Alive(replica) || !slices.Contains(p.InSync, replica)
		})
		if len(left) == 0 || len(left) < c.Need(t, p) { // RisksWithout names it anyway
			return
		}
		next := left[0]
		inSync := slices.DeleteFunc(left, func(replica int32) bool { return !n.canConnect(replica, next) })
		if len(inSync) < c.Need(t, p) {
			stuck = append(stuck, p)
		}
	})
	if len(stuck) == 0 {
		return nil
	}
	const risk = "%s would refuse writes, because followers cannot open new connections to the next leader: %s"
	return []string{fmt.Sprintf(risk, cli.Count(len(stuck), "partition"), some(stuck)) + seeDoctor}
}
