package doctor

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// A command names at most so many partitions, and a line has at most so many commands. The next examination prints the rest.
const (
	maxCommandItems = 500
	maxCommands     = 20
)

// chain joins commands, of which each runs if the one before has succeeded.
func chain(commands []string) string {
	return strings.Join(commands[:min(len(commands), maxCommands)], " && ")
}

// inParts is a clause for a fix whose command covers only the first of n things; "" if it covers all.
func inParts(n, most int) string {
	if n <= most {
		return ""
	}
	return fmt.Sprintf("; this covers %d of %d, so run weir doctor again afterwards", most, n)
}

func (c *Cluster) setTopics(topics []string, setting string) string {
	var commands []string
	for _, t := range topics[:min(len(topics), maxCommands)] {
		commands = append(commands, c.setTopic(t, setting))
	}
	return chain(commands)
}

func (c *Cluster) setTopic(topic string, settings ...string) string {
	return c.formatNamed("topic set", topic, settings...)
}

// formatNamed returns a command that takes a name, which may look like a flag.
func (c *Cluster) formatNamed(command, name string, rest ...string) string {
	words := strings.Join(append([]string{cli.Quote(name)}, rest...), " ")
	if strings.HasPrefix(name, "-") {
		return fmt.Sprintf("weir %s %s -- %s", command, c.ConnectFlags, words)
	}
	return fmt.Sprintf("weir %s %s %s", command, words, c.ConnectFlags)
}

// changeBroker sets or unsets keys of a broker, or of all for "".
func (c *Cluster) changeBroker(verb, id string, words ...string) string {
	if id != "" {
		words = append(slices.Clip(words), "--broker", id)
	}
	return fmt.Sprintf("weir cluster %s %s %s", verb, strings.Join(words, " "), c.ConnectFlags)
}

func (c *Cluster) unset(entity, name string, keys []string) string {
	if entity == "topics" {
		return c.formatNamed("topic unset", name, keys...)
	}
	return c.changeBroker("unset", name, keys...)
}

// candidates are the replicas that an unclean election can choose.
func (c *Cluster) candidates(p Partition) []int32 {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool {
		return !c.Alive(id) || slices.Contains(p.Offline, id) || slices.Contains(p.Damaged, id)
	})
}

// electUnclean lets the most complete live replica lead. What it lacks is unknown: the replicas that know are down.
func (c *Cluster) electUnclean(offline []Partition) []Cure {
	var out []Cure
	for _, p := range offline {
		best, ok := c.mostComplete(p)
		if !ok {
			continue
		}
		if len(out) == 3 {
			break
		}
		out = append(out, Cure{
			What:      fmt.Sprintf("or let broker %d lead %s", best, p) + c.reachCaveat(p, best) + c.apacheCaveat(p, best),
			Cost:      fmt.Sprintf("records that it lacks are lost; weir doctor partition %s shows how far each replica is", p),
			Command:   fmt.Sprintf("weir leader-election %s --election-type unclean --topic %s --partition %d", c.ConnectFlags, p.Topic, p.ID),
			LosesData: true,
		})
	}
	return out
}

// acceptFewer lets topics take writes again that have too few replicas in sync.
func (c *Cluster) acceptFewer(readOnly []Partition) []Cure {
	least := map[string]int{}
	var topics []string
	for _, p := range readOnly {
		if n, ok := least[p.Topic]; !ok {
			topics = append(topics, p.Topic)
			least[p.Topic] = len(p.InSync)
		} else {
			least[p.Topic] = min(n, len(p.InSync))
		}
	}
	var out []Cure
	for _, t := range topics[:min(len(topics), 3)] {
		if least[t] == 0 {
			continue
		}
		out = append(out, Cure{
			What:    "or accept fewer replicas for " + t + " for the time being: writes and reads resume",
			Cost:    "records that only they have are lost when they fail",
			Command: c.setTopic(t, fmt.Sprintf("min.insync.replicas=%d", least[t])),
		})
	}
	return out
}

// command fills in the connection flags and a name that a client chose. It returns no command for a name that cannot be
// shown as it is.
func command(format, flags, name string) string {
	if escape.Text(name) != name {
		return ""
	}
	return fmt.Sprintf(format, flags, cli.Quote(name))
}

// restartAtEarliest moves a group to the start of the partitions of one topic.
func (c *Cluster) restartAtEarliest(g Group, ps []client.Partition, cost string) []Cure {
	if g.Kind() == group.ShareKind {
		return []Cure{{What: "start its members: a share group goes on at the start of the log by itself"}}
	}
	var ids []int32
	for _, p := range ps {
		if p.Topic == ps[0].Topic && len(ids) < maxCommandItems {
			ids = append(ids, p.Partition)
		}
	}
	partitions := ps[0].Topic + ":" + cli.Join(ids, ",")
	reset := c.formatForGroup("group seek --topic "+partitions, g, "start")
	if g.Kind() == group.StreamsKind {
		format := "weir streams-groups %s --reset-offsets --group=%s --input-topic " + partitions
		reset = command(format+" --to-earliest --execute", c.ConnectFlags, g.ID)
	}
	return append([]Cure{{
		What: "stop its members, and let it go on at the oldest record that is left", Cost: cost,
		Command: reset,
	}}, c.deleteIfAbandoned(g)...)
}

func (c *Cluster) deleteIfAbandoned(g Group) []Cure {
	if len(g.Members) > 0 {
		return nil
	}
	return []Cure{{
		What: "or delete the group, if it is no longer used", Cost: "all its offsets are lost", LosesData: true,
		Command: c.formatForGroup("group delete", g),
	}}
}

// formatForGroup returns no command for an id that cannot be shown as it is.
func (c *Cluster) formatForGroup(command string, g Group, rest ...string) string {
	if escape.Text(g.ID) != g.ID {
		return ""
	}
	return c.formatNamed(command, g.ID, rest...)
}

func (c *Cluster) setDefault(setting string) string {
	return c.changeBroker("set", "", setting)
}
