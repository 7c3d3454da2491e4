package doctor

import (
	"fmt"
	"slices"

	"weir/internal/common/config"
	"weir/internal/common/config/inforce"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/cli"
)

// userTopics returns the names of the topics, other than internal ones, that match.
func (c *Cluster) userTopics(match func(Topic) bool) (names []string) {
	for _, t := range c.Topics {
		if !t.Internal && match(t) {
			names = append(names, t.Name)
		}
	}
	return names
}

const (
	weakAcksRisk = "when only one replica is in sync, it alone acknowledges writes: " +
		"if it fails then, acknowledged records are lost"
	strictAckCost = "writes are refused while only one replica is in sync"
	uncleanRisk   = "when those in sync are down, an unclean leader election discards acknowledged records automatically"
)

// weakAcks are replicated topics where one replica is enough for a write.
func weakAcks(c *Cluster) []Finding {
	names := c.userTopics(func(t Topic) bool {
		return t.MinSource && t.MinInSync == 1 && c.factorOf(t) >= config.DefaultReplicas
	})
	if names == nil {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "min.insync.replicas=1 with three replicas or more: " + some(names), Why: weakAcksRisk,
		Cures: []Cure{{What: "raise min.insync.replicas to 2" + inParts(len(names), maxCommands), Cost: strictAckCost, Command: c.setTopics(names, "min.insync.replicas=2")}},
	}}
}

func weakDefaultAcks(c *Cluster) []Finding {
	inherits := func(t Topic) bool { return !t.MinSource && t.MinInSync == 1 && c.TopicSettings[t.Name] != nil }
	// The built-in minimum is 1 until all partitions have three replicas.
	isGrowing := func(p Partition) bool {
		move, _ := c.Reassignment(p)
		return len(p.Replicas)-len(move.Adding) < config.DefaultReplicas
	}
	names := c.userTopics(func(t Topic) bool {
		return inherits(t) && c.factorOf(t) >= config.DefaultReplicas && !slices.ContainsFunc(t.Partitions, isGrowing)
	})
	if names == nil || c.lacksWrittenProtection("min.insync.replicas") {
		return nil
	}
	cost, when, command := strictAckCost, "then", c.setDefault("min.insync.replicas=2")
	if c.defaultsToBuiltInMinimum() {
		when = "under a controller older than Weir 0.9"
		command = "weir cluster unset min.insync.replicas " + c.ConnectFlags
	}
	if pairs := c.userTopics(func(t Topic) bool { return inherits(t) && c.factorOf(t) == 2 }); pairs != nil {
		cost += "; " + when + ", topics with two replicas need both: " + some(pairs)
	}
	return []Finding{{
		Severity: Advice, Title: "topics with three replicas or more inherit min.insync.replicas=1: " + some(names), Why: weakAcksRisk,
		Cures: []Cure{
			{What: "raise the cluster's default to 2", Cost: cost, Command: command},
			{What: "or raise it for these topics only" + inParts(len(names), maxCommands), Cost: strictAckCost, Command: c.setTopics(names, "min.insync.replicas=2")},
		},
	}}
}

// defaultsToBuiltInMinimum reports whether unsetting the cluster's minimum gives 2, and 1 to small topics.
func (c *Cluster) defaultsToBuiltInMinimum() bool {
	prevents := func(n inforce.Node) bool { return !n.Weir || n.Values[inforce.File]["min.insync.replicas"] != "" }
	least, _ := c.Policy.Rules.Bounds(policy.MinInSync)
	return c.HasELR && least < 2 && len(c.NodeSettings) > 0 && !slices.ContainsFunc(c.NodeSettings, prevents)
}

// uncommittedAcks reports brokers that acknowledge acks=1 before the commit.
func uncommittedAcks(c *Cluster) []Finding {
	title, commands := c.findSwitchedOff("weir.acks.one.commit.enable")
	if commands == nil {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: title,
		Why: "the leader alone acknowledges acks=1, so any change of leader can lose acknowledged records",
		Cures: []Cure{{
			What: "let acks=1 wait for the commit" + inParts(len(commands), maxCommands), Command: chain(commands),
			Cost: "such writes take as long as those with acks=all",
		}},
	}}
}

// findSwitchedOff names the brokers on which a key is false, and returns the commands that make it true, or nil.
func (c *Cluster) findSwitchedOff(key string) (title string, commands []string) {
	var brokers []int32
	commands = []string{c.setDefault(key + "=true")} // it overrides the files too, without a restart
	for _, n := range c.NodeSettings {
		s, known := n.Effective(key)
		if !known || !n.Weir || !n.Broker || s.Value != "false" {
			continue
		}
		brokers = append(brokers, n.ID)
		if s.Source == inforce.StoredForNode {
			commands = append(commands, fmt.Sprintf("weir cluster unset %s --broker %d %s", key, n.ID, c.ConnectFlags))
		}
	}
	if brokers == nil {
		return "", nil
	}
	return key + "=false on " + nameNodes(inforce.Broker, brokers), commands
}

// twoReplicas reports topics that acknowledge with one copy, although the cluster has brokers for a third replica.
func twoReplicas(c *Cluster) []Finding {
	if len(c.openBrokers()) < config.DefaultReplicas {
		return nil
	}
	var pairs []Partition
	names := c.userTopics(func(t Topic) bool { return t.MinInSync == 1 && c.factorOf(t) == 2 })
	for _, name := range names {
		for _, p := range c.Topic(name).Partitions {
			if len(c.targetOf(p)) == 2 && p.Leader >= 0 {
				pairs = append(pairs, p)
			}
		}
	}
	if pairs == nil {
		return nil
	}
	return []Finding{{
		Severity: Advice, Title: "two replicas only: " + some(names), Why: weakAcksRisk,
		Cures: []Cure{c.raise(pairs, config.DefaultReplicas)},
	}}
}

// unmetMinimum reports topics that promise more copies than they have.
func unmetMinimum(c *Cluster) (out []Finding) {
	for _, t := range c.Topics {
		n := c.factorOf(t)
		if t.Internal || n == 0 || t.MinInSync <= n {
			continue
		}
		f := Finding{
			Severity: Advice, Title: fmt.Sprintf("%s has min.insync.replicas=%d, but only %s",
				t.Name, t.MinInSync, cli.Count(n, "replica")),
			Why: "Weir acknowledges writes with the replicas that it has, so records have fewer copies than " +
				"the setting promises; older versions of Apache Kafka refuse such writes",
		}
		if len(c.Living()) > t.MinInSync {
			few := slices.DeleteFunc(slices.Clone(t.Partitions), func(p Partition) bool {
				return len(c.targetOf(p)) > t.MinInSync
			})
			f.Cures = append(f.Cures, c.raise(few, t.MinInSync+1))
		}
		f.Cures = append(f.Cures, Cure{What: "lower min.insync.replicas", Command: c.setTopic(t.Name, fmt.Sprintf("min.insync.replicas=%d", max(n-1, 1)))})
		out = append(out, f)
	}
	return out
}

func uncleanAllowed(c *Cluster) (out []Finding) {
	fix := func(command string) []Cure {
		return []Cure{{What: "wait for a replica in sync instead", Cost: "the partition is offline meanwhile", Command: command}}
	}
	controllers := inforce.GroupByValue(c.NodeSettings, inforce.Controller, uncleanKey)
	inherit := c.userTopics(func(t Topic) bool {
		s, known := c.TopicSettings[t.Name][uncleanKey]
		allowed := s.Value == "true"
		if len(controllers) > 0 { // they decide, whatever a broker describes; a difference among them has its own finding
			allowed = len(controllers) == 1 && controllers[0].Value == "true"
		}
		return known && allowed && !t.Unclean && !s.OfTopic && c.factorOf(t) > 1
	})
	if inherit != nil {
		out = append(out, Finding{
			Severity: Advice, Title: "topics inherit " + uncleanKey + "=true: " + some(inherit), Why: uncleanRisk, Cures: fix(c.setDefault(uncleanKey + "=false")),
		})
	}
	for _, t := range c.UsersFirst() {
		if t.Unclean {
			out = append(out, Finding{
				Severity: Advice, Title: t.Name + " lets replicas lead that lack records (" + uncleanKey + "=true)",
				Why: uncleanRisk, Cures: fix(c.setTopic(t.Name, uncleanKey+"=false")),
			})
		}
	}
	return out
}

// gainsReplicas reports whether the controller, or a reassignment, is adding replicas to an internal topic.
func (c *Cluster) gainsReplicas(t Topic) bool {
	grows := func(p Partition) bool {
		m, _ := c.Reassignment(p)
		return len(m.Adding) > len(m.Removing)
	}
	if slices.ContainsFunc(t.Partitions, grows) {
		return true
	}
	// The active controller's settings decide. Those of a dedicated one are unknown, but partitions that it has raised show them.
	s, known := c.Settings[c.Quorum.Leader]
	isRaised := func(p Partition) bool { return len(c.targetOf(p)) > 1 }
	if living := c.Living(); !known && len(living) > 0 && slices.ContainsFunc(t.Partitions, isRaised) {
		s = c.Settings[living[0]]
	}
	factor, _ := s.number(factorKeys[t.Name])
	raise := s[autoRaiseKey].Value
	return s.isWeir() && factor > 1 && (raise == "" || config.IsTrue(raise))
}
