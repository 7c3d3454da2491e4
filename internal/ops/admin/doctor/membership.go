package doctor

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// subscribed returns the topics that members name, sorted.
func subscribed(s *group.Status) []string {
	names := map[string]bool{}
	for _, m := range s.Members {
		if m.Subscription != nil {
			for _, name := range m.Subscription.Topics {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// unassigned returns the partitions of a stable group's topics that no member has.
func (c *Cluster) unassigned(s *group.Status) (out []client.Partition) {
	if s.State != stable {
		return nil
	}
	owned := owners(s)
	for _, name := range subscribed(s) {
		if t := c.Topic(name); t != nil {
			for _, p := range t.Partitions {
				if owned[p.Name()] == nil {
					out = append(out, p.Name())
				}
			}
		}
	}
	return out
}

// assignedTwice returns the partitions that a stable classic group's leader has given to several members.
func assignedTwice(s *group.Status) []client.Partition {
	if s.State != stable || s.Kind() != group.ClassicKind {
		return nil
	}
	owned, twice := owners(s), map[client.Partition]bool{}
	for _, m := range s.Members {
		for _, p := range m.Assigned {
			if owned[p].ID != m.ID {
				twice[p] = true
			}
		}
	}
	return group.Sorted(twice)
}

// inBoth returns what a check finds in both readings of a watched group.
func inBoth(g Group, find func(*group.Status) []client.Partition) []client.Partition {
	if g.Before == nil {
		return nil
	}
	was := map[client.Partition]bool{}
	for _, p := range find(g.Before) {
		was[p] = true
	}
	return slices.DeleteFunc(find(g.Status), func(p client.Partition) bool { return !was[p] })
}

// staysIdle reports whether a watched group was stable and had no partition in both readings.
func (g Group) staysIdle() bool {
	idle := func(s *group.Status) bool { return s.State == stable && len(s.Members) > 0 && len(owners(s)) == 0 }
	return g.Before != nil && idle(g.Before) && idle(g.Status)
}

func missingTopics(c *Cluster) (out []Finding) {
	if c.Unauthorized { // a topic may only be hidden from this client
		return nil
	}
	for _, g := range c.Groups {
		var missing []string
		for _, name := range subscribed(g.Status) {
			if c.latest().Topic(name) == nil {
				missing = append(missing, fmt.Sprintf("%q", name))
			}
		}
		if len(missing) > 0 {
			out = append(out, Finding{
				Severity: Advice, Title: fmt.Sprintf("%s subscribes to %s that %s not exist",
					g, cli.Count(len(missing), "topic"), verbFor(len(missing), "does", "do")),
				Why:   "its members get nothing from " + some(missing),
				Cures: []Cure{{What: missingTopicFix}},
			})
		}
	}
	return out
}

func emptySubscriptions(c *Cluster) (out []Finding) {
	for _, g := range c.Groups {
		if !g.staysIdle() || g.Members[0].Subscription == nil || len(subscribed(g.Status)) > 0 {
			continue
		}
		m := g.Members[0]
		why := describeMember(m) + " lists no topic, as a classic client does whose pattern matches none"
		if m.Subscription.Pattern != "" {
			why = fmt.Sprintf("the pattern %q of %s matches no topic that it may describe", m.Subscription.Pattern, describeMember(m))
		}
		out = append(out, Finding{
			Severity: Advice, Title: fmt.Sprintf("the subscription of %s matches no topic", g), Why: why,
			Cures: []Cure{{What: "correct the pattern, which must match a topic's whole name, or create the topic, or allow DESCRIBE on it"}},
		})
	}
	return out
}

// areEmpty reports whether all the partitions are known to hold no record.
func (c *Cluster) areEmpty(ps []client.Partition) bool {
	return !slices.ContainsFunc(ps, func(p client.Partition) bool {
		log, known := c.Logs[p]
		return !known || log.Bytes > 0
	})
}

func wrongAssignments(c *Cluster) (out []Finding) {
	for _, g := range c.Groups {
		if left := inBoth(g, c.unassigned); len(left) > 0 && c.shareStateFault(g) == "" {
			f := Finding{
				Severity: Risk,
				Title:    fmt.Sprintf("%s has assigned %s to no member", g, cli.Count(len(left), "partition")),
				Why: fmt.Sprintf("it is stable and subscribes to their topics, but does not read %s", some(left)) +
					c.seeAlso(g),
				Cures: []Cure{{What: "check the log of the group's coordinator"}},
			}
			if g.Kind() == group.ClassicKind {
				f.Why += fmt.Sprintf("; one of its members assigns the partitions, with the assignor %s", escape.Name(g.Assignor))
				f.Cures = []Cure{{What: "restart a member; clients notice new partitions only after metadata.max.age.ms (5 minutes). " +
					"If it lasts, give all members the same topics and DESCRIBE on them"}}
				if c.areEmpty(left) { // as when they have just been added
					f.Severity = Advice
				}
			}
			out = append(out, f)
		}
		if twice := inBoth(g, assignedTwice); len(twice) > 0 {
			out = append(out, Finding{
				Severity: Risk,
				Title:    fmt.Sprintf("%s has assigned %s to several members", g, cli.Count(len(twice), "partition")),
				Why: fmt.Sprintf("the clients' assignor %s did so, and the records of %s are processed twice",
					escape.Name(g.Assignor), some(twice)),
				Cures: []Cure{{What: "upgrade the client library, or choose another partition.assignment.strategy"}},
			})
		}
	}
	return out
}

// slowRebalances is only advice, because a rebalance may wait a whole session timeout for a member that was killed.
func slowRebalances(c *Cluster) (out []Finding) {
	rebalances := func(s *group.Status) bool { return len(s.Members) > 0 && s.State != stable && s.State != notReady }
	for _, g := range c.Groups {
		if g.Before == nil || !rebalances(g.Before) || !rebalances(g.Status) {
			continue
		}
		f := Finding{
			Severity: Advice, Title: fmt.Sprintf("%s is still rebalancing", g),
			Why: fmt.Sprintf("it was %s, and is %s %s later, with %s",
				g.Before.State, g.State, watched, cli.Count(len(g.Members), "member")),
			Cures: []Cure{{What: "if it lasts, restart the member that it waits for, which the coordinator's log names; " +
				"a member that does not poll is removed only after max.poll.interval.ms"}},
		}
		if m, held := unrevoked(g.Status); len(held) > 0 {
			f.Why += fmt.Sprintf("; %s has not given up %s", describeMember(m), some(held))
			f.Cures[0].What = "if it lasts, restart that member; it is removed only after its max.poll.interval.ms"
		}
		f.Why += c.seeAlso(g)
		out = append(out, f)
	}
	return out
}

// unrevoked returns a member of a KIP-848 group with the partitions that it has but is not to have.
func unrevoked(s *group.Status) (group.Member, []client.Partition) {
	if s.Kind() != group.ConsumerKind {
		return group.Member{}, nil
	}
	for _, m := range s.Members {
		keeps := map[client.Partition]bool{}
		for _, p := range m.Target {
			keeps[p] = true
		}
		if held := slices.DeleteFunc(slices.Clone(m.Assigned), func(p client.Partition) bool { return keeps[p] }); len(held) > 0 {
			return m, held
		}
	}
	return group.Member{}, nil
}
