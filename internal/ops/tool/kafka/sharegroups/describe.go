package sharegroups

import (
	"context"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
	"weir/internal/ops/tool/internal/short"
)

func describe(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	if len(ids) == 0 {
		return groupcli.Show(e, g, "Share", nil)
	}
	groups, err := group.DescribeShared(ctx, c, ids)
	if err != nil {
		return err
	}
	views, err := admin.CallEach(groups, func(one group.Shared) (v groupcli.View, err error) {
		switch {
		case g.Has("members"):
			v = members(one)
			v.Filled = true
		case g.Has("state"):
			v, err = state(ctx, c, one)
		default:
			v, err = offsets(ctx, c, one.GroupID)
			v.Silent = true
		}
		v.Group, v.State = one.GroupID, one.GroupState
		return v, err
	})
	if err != nil {
		return err
	}
	return groupcli.Show(e, g, "Share", views)
}

func offsets(ctx context.Context, c *client.Client, id string) (groupcli.View, error) {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "LEADER-EPOCH", Width: 13},
			{Title: "START-OFFSET", Width: 13}, {Title: "LAG"},
		},
		Verbose: []string{"LEADER-EPOCH"},
		Data:    cli.Table{Columns: []string{"group", "topic", "partition", "leaderEpoch", "startOffset", "lag"}},
	}
	starts, err := group.ShareOffsets(ctx, c, id)
	if err != nil {
		return v, err
	}
	for _, p := range group.Sorted(starts) {
		s := starts[p]
		v.Add(id, p.Topic, p.Partition, short.Number(s.LeaderEpoch), short.Number(s.StartOffset), short.Number(s.Lag))
	}
	return v, nil
}

func members(g group.Shared) groupcli.View {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "CONSUMER-ID", Width: 15}, {Title: "HOST", Width: 15}, {Title: "CLIENT-ID", Width: 15},
			{Title: "#PARTITIONS", Width: 12}, {Title: "MEMBER-EPOCH", Width: 13}, {Title: "ASSIGNMENT"},
		},
		Verbose: []string{"MEMBER-EPOCH"},
		Data:    cli.Table{Columns: []string{"group", "consumerId", "host", "clientId", "partitions", "memberEpoch", "assignment"}},
	}
	for _, m := range g.Members {
		ps := group.SharedPartitions(m)
		v.Add(g.GroupID, m.MemberID, m.ClientHost, m.ClientID, len(ps), m.MemberEpoch, groupcli.Assignment(ps))
	}
	return v
}

func state(ctx context.Context, c *client.Client, g group.Shared) (groupcli.View, error) {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "COORDINATOR (ID)", Width: 25}, {Title: "STATE", Width: 15}, {Title: "GROUP-EPOCH", Width: 12},
			{Title: "ASSIGNMENT-EPOCH", Width: 17}, {Title: "#MEMBERS"},
		},
		Verbose: []string{"GROUP-EPOCH", "ASSIGNMENT-EPOCH"},
		Data:    cli.Table{Columns: []string{"group", "coordinator", "state", "groupEpoch", "assignmentEpoch", "members"}},
	}
	at, err := group.Coordinators(ctx, c, []string{g.GroupID})
	if err != nil {
		return v, err
	}
	v.Add(g.GroupID, at[g.GroupID].String(), g.GroupState, g.GroupEpoch, g.AssignmentEpoch, len(g.Members))
	return v, nil
}
