package doctor

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// StopRisks returns the reasons not to stop a node now. There are none if clients would not notice.
func StopRisks(ctx context.Context, c *client.Client, id int32) ([]string, error) {
	r := &reader{c, &Cluster{}}
	readSuccessors := func(ctx context.Context) error {
		return r.readFlaws(ctx, func(p Partition, broker int32) bool {
			return broker != id && slices.Contains(p.InSync, id) && slices.Contains(p.InSync, broker)
		})
	}
	parts := []func(context.Context) error{r.metadata, r.settings, r.readOAuth, r.watchVoters, r.readConnections}
	for _, read := range parts {
		if err := read(ctx); err != nil {
			return nil, err
		}
	}
	if !r.Quorum.Lost && !slices.ContainsFunc(r.Brokers, func(b Broker) bool { return b.ID == id }) && !slices.ContainsFunc(r.Quorum.Voters, func(v Voter) bool { return v.ID == id }) {
		return nil, cli.Failf("there is no node %d", id)
	}
	if !r.Quorum.Lost {
		r.read(ctx, "the other replicas", r.retryAfterChanges(readSuccessors))
		r.read(ctx, "damaged records", r.truncations)
	}
	return r.RisksWithout(id), nil
}

// listInSyncWithout returns the members of the ISR that would still work if a broker stopped.
func (c *Cluster) listInSyncWithout(p Partition, id int32) []int32 {
	return slices.DeleteFunc(slices.Clone(p.InSync), func(other int32) bool {
		return other == id || !c.Alive(other) || slices.Contains(p.Damaged, other)
	})
}

// RisksWithout returns what would fail if a node stopped.
func (c *Cluster) RisksWithout(id int32) []string {
	if c.Quorum.Lost {
		return []string{"the controllers have no leader: no other node could take over"}
	}
	var offline, readOnly []Partition
	c.EachPartition(func(t Topic, p Partition) {
		if !slices.Contains(p.InSync, id) {
			return
		}
		switch left := len(c.listInSyncWithout(p, id)); {
		case left == 0:
			offline = append(offline, p)
		case left < c.Need(t, p):
			readOnly = append(readOnly, p)
		}
	})
	var out []string
	for _, what := range c.Unread {
		out = append(out, "not examined: "+what)
	}
	if len(offline) > 0 {
		out = append(out, fmt.Sprintf("%s would be offline: no other replica is in sync: %s",
			cli.Count(len(offline), "partition"), some(offline)))
	}
	if len(readOnly) > 0 {
		out = append(out, fmt.Sprintf(
			"%s would refuse writes (min.insync.replicas) and show consumers no new records: %s",
			cli.Count(len(readOnly), "partition"), some(readOnly)))
	}
	out = append(out, c.risksToIntactCopies(id)...)
	out = append(out, c.lastOfRack(id)...)
	out = append(out, c.risksOfDrains(id)...)
	out = append(out, c.riskToOAuthKeys(id)...)
	out = append(out, c.risksToReplication(id)...)
	out = append(out, c.risksToElection(id)...)
	voters := c.Quorum.Voters
	if slices.ContainsFunc(voters, func(v Voter) bool { return v.ID == id }) {
		dead := slices.Concat(c.deadVoters(), c.laggingVoters())
		left := len(voters) - len(dead)
		if !slices.ContainsFunc(dead, func(v Voter) bool { return v.ID == id }) {
			left--
		}
		if left*2 <= len(voters) {
			out = append(out, fmt.Sprintf("%d of %d controllers would be left, no majority: nothing could be created, changed or elected", left, len(voters)))
		}
	}
	return out
}
