package doctor

import (
	"slices"

	"weir/internal/ops/admin/group"
)

const shareStateTopic = "__share_group_state"

// shareStateFault says how the state topic keeps a share group's members without partitions, if it does.
func (c *Cluster) shareStateFault(g Group) string {
	now := c.latest()
	exists := func(name string) bool { return now.Topic(name) != nil }
	if g.Kind() != group.ShareKind || g.Before == nil || len(owners(g.Before))+len(owners(g.Status)) > 0 ||
		!slices.ContainsFunc(subscribed(g.Status), exists) {
		return ""
	}
	switch t := now.Topic(shareStateTopic); {
	case t == nil:
		return shareStateTopic + " does not exist and could not be created"
	case slices.ContainsFunc(t.Partitions, func(p Partition) bool { return !now.served(p) }):
		return "a partition of " + shareStateTopic + " has no leader"
	}
	return ""
}

func shareGroupsWithoutState(c *Cluster) (out []Finding) {
	fix := "fix the finding about that partition or its brokers"
	if c.latest().Topic(shareStateTopic) == nil {
		fix = "start as many brokers as share.coordinator.state.topic.replication.factor asks for, or lower it and " +
			"share.coordinator.state.topic.min.isr; the log of the group's coordinator has the error"
	}
	for _, g := range c.Groups {
		if why := c.shareStateFault(g); why != "" {
			out = append(out, Finding{Severity: Broken, Title: g.String() + " gets no partitions", Why: why, Cures: []Cure{{What: fix}}})
		}
	}
	return out
}
