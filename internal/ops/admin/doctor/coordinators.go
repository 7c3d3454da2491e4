package doctor

import (
	"fmt"
	"slices"
	"strconv"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

// unwritable returns the partitions of a topic that take no writes.
func (c *Cluster) unwritable(t Topic) []Partition {
	return slices.DeleteFunc(slices.Clone(t.Partitions), func(p Partition) bool { return c.Health(t, p) < admin.BelowMinISR })
}

// stoppedCoordinators says what the faults of internal partitions mean, because other findings name the users' topics first.
func stoppedCoordinators(c *Cluster) (out []Finding) {
	for _, x := range []struct{ topic, effect string }{
		{offsetsTopic, "groups cannot join or commit"},
		{"__transaction_state", "transactions cannot begin or end"},
		{shareStateTopic, "share groups cannot receive or acknowledge records"},
	} {
		t := c.Topic(x.topic)
		if t == nil {
			continue
		}
		stopped := c.unwritable(*t)
		if len(stopped) == 0 {
			continue
		}
		readOnly := slices.DeleteFunc(slices.Clone(stopped), func(p Partition) bool { return p.Leader < 0 })
		out = append(out, Finding{
			Severity: Broken, Title: fmt.Sprintf("%s on %d of %s of %s",
				x.effect, len(stopped), cli.Count(len(t.Partitions), "partition"), t.Name),
			Why: fmt.Sprintf("their coordinators need a leader and min.insync.replicas=%d, which %s %s",
				t.MinInSync, some(stopped), verbFor(len(stopped), "lacks", "lack")),
			Cures: append([]Cure{{What: "fix the finding about these partitions or their brokers"}}, c.acceptFewer(readOnly)...),
			Nodes: c.missingReplicas(stopped),
		})
	}
	return out
}

// uncreatableOffsets warns before the first group fails. Weir lowers the factor by itself unless the file sets it.
func uncreatableOffsets(c *Cluster) []Finding {
	key := factorKeys[offsetsTopic]
	if c.Topic(offsetsTopic) != nil || c.Unauthorized {
		return nil
	}
	for _, b := range c.Brokers {
		s := c.Settings[b.ID]
		if n, err := strconv.Atoi(s[key].Value); err != nil || n <= len(c.Brokers) || s.isWeir() && !s[key].InFile {
			continue
		}
		return []Finding{{
			Severity: Advice, Title: "no group can start, because " + offsetsTopic + " cannot be created",
			Why: fmt.Sprintf("broker %d has %s=%s, and the cluster has %s",
				b.ID, key, s[key].Value, cli.Count(len(c.Brokers), "broker")),
			Cures: []Cure{{What: "start more brokers, or lower the key in server.properties and restart; on Weir, remove it"}},
		}}
	}
	return nil
}
