package consumergroups

import (
	"cmp"
	"context"
	"slices"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

func describe(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	groups, err := group.DescribeConsumers(ctx, c, ids)
	if err != nil {
		return err
	}
	var read positions
	if !g.Has("members") && !g.Has("state") {
		if read, err = readPositions(ctx, e, c, groups); err != nil {
			return err
		}
	}
	var views []groupcli.View
	for _, one := range groups {
		var v groupcli.View
		switch {
		case g.Has("members"):
			v = members(one, g.Has("verbose"))
		case g.Has("state"):
			v = state(one)
		default:
			v = offsets(one, read.commits[one.ID], read.ends)
			v.Filled = true
		}
		v.Group, v.State = one.ID, one.State
		views = append(views, v)
	}
	return groupcli.Show(e, g, "Consumer", views)
}

// positions are the commits of groups, and the ends of the partitions that they read.
type positions struct {
	commits map[string]map[client.Partition]group.Commit
	ends    group.Offsets
}

func readPositions(ctx context.Context, e *cli.Env, c *client.Client, groups []group.Consumer) (positions, error) {
	var ids []string
	wanted := map[client.Partition]bool{}
	for _, g := range groups {
		ids = append(ids, g.ID)
		for _, m := range g.Members {
			for _, p := range m.Assigned {
				wanted[p] = true
			}
		}
	}
	commits, err := group.CommittedBy(ctx, c, ids)
	if err != nil {
		return positions{}, err
	}
	for _, committed := range commits {
		for p := range committed {
			wanted[p] = true
		}
	}
	ends, err := groupcli.Available(ctx, e, c, group.Sorted(wanted), group.Latest)
	return positions{commits, ends}, err
}

// offsets shows what has been read of each partition: those of members first, then the rest of what is committed.
func offsets(g group.Consumer, committed map[client.Partition]group.Commit, ends group.Offsets) groupcli.View {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "LEADER-EPOCH", Width: 15},
			{Title: "CURRENT-OFFSET", Width: 15}, {Title: "LOG-END-OFFSET", Width: 15}, {Title: "LAG", Width: 15}, {Title: "CONSUMER-ID", Width: 15},
			{Title: "HOST", Width: 15}, {Title: "CLIENT-ID"},
		},
		Verbose: []string{"LEADER-EPOCH"},
		Data:    cli.Table{Columns: []string{"group", "topic", "partition", "leaderEpoch", "currentOffset", "logEndOffset", "lag", "consumerId", "host", "clientId"}},
	}
	type row struct {
		client.Partition
		member *group.Member
	}
	var rows []row
	seen := map[client.Partition]bool{}
	for _, m := range bySize(g.Members) {
		for _, p := range m.Assigned {
			rows, seen[p] = append(rows, row{p, &m}), true
		}
	}
	for _, p := range group.Sorted(committed) {
		if !seen[p] {
			rows, seen[p] = append(rows, row{Partition: p}), true
		}
	}
	for _, r := range rows {
		at, known := committed[r.Partition]
		end, there := ends[r.Partition]
		line := []any{g.ID, r.Topic, r.Partition.Partition, nil, nil, nil, nil, nil, nil, nil}
		if known && at.LeaderEpoch >= 0 {
			line[3] = at.LeaderEpoch
		}
		if known {
			line[4] = at.Offset
		}
		if there {
			line[5] = end
		}
		if known && there {
			line[6] = end - at.Offset
		}
		if r.member != nil {
			line[7], line[8], line[9] = r.member.ID, r.member.Host, r.member.Client
		}
		v.Add(line...)
	}
	return v
}

// members shows who is in a group, those with most partitions first.
func members(g group.Consumer, verbose bool) groupcli.View {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "CONSUMER-ID", Width: 15}, {Title: "GROUP-INSTANCE-ID", Width: 17}, {Title: "HOST", Width: 15},
			{Title: "CLIENT-ID", Width: 15}, {Title: "#PARTITIONS", Width: 15}, {Title: "CURRENT-EPOCH", Width: 15}, {Title: "CURRENT-ASSIGNMENT", Width: 20},
			{Title: "TARGET-EPOCH", Width: 15}, {Title: "TARGET-ASSIGNMENT", Width: 20},
		},
		Data: cli.Table{Columns: []string{
			"group", "consumerId", "groupInstanceId", "host", "clientId", "partitions", "currentEpoch", "currentAssignment", "targetEpoch", "targetAssignment",
		}},
	}
	static := false
	for _, m := range bySize(g.Members) {
		line := []any{g.ID, m.ID, nil, m.Host, m.Client, len(m.Assigned), nil, groupcli.Assignment(m.Assigned), nil, nil}
		if m.Instance != nil {
			line[2], static = *m.Instance, true
		}
		if g.Modern {
			line[6], line[8], line[9] = m.Epoch, g.TargetEpoch, groupcli.Assignment(m.Target)
		}
		v.Add(line...)
		if m.Instance == nil {
			v.Rows[len(v.Rows)-1][2] = ""
		}
	}
	if !verbose {
		v.Columns = append(v.Columns[:6], groupcli.Column{})
		for i := range v.Rows {
			v.Rows[i] = append(v.Rows[i][:6], "")
		}
	}
	if !static {
		v.Drop("GROUP-INSTANCE-ID")
	}
	return v
}

// state shows a group in one line.
func state(g group.Consumer) groupcli.View {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "COORDINATOR (ID)", Width: 25}, {Title: "ASSIGNMENT-STRATEGY", Width: 20}, {Title: "STATE", Width: 20},
			{Title: "GROUP-EPOCH", Width: 15}, {Title: "TARGET-ASSIGNMENT-EPOCH", Width: 25}, {Title: "#MEMBERS"},
		},
		Verbose: []string{"GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"},
		Data:    cli.Table{Columns: []string{"group", "coordinator", "assignmentStrategy", "state", "groupEpoch", "targetAssignmentEpoch", "members"}},
	}
	line := []any{g.ID, g.Coordinator.String(), nil, g.State, nil, nil, len(g.Members)}
	if g.Assignor != "" {
		line[2] = g.Assignor
	}
	if g.Modern {
		line[4], line[5] = g.Epoch, g.TargetEpoch
	}
	v.Add(line...)
	return v
}

func bySize(members []group.Member) []group.Member {
	out := slices.Clone(members)
	slices.SortStableFunc(out, func(a, b group.Member) int { return cmp.Compare(len(b.Assigned), len(a.Assigned)) })
	for i := range out {
		out[i].Assigned = slices.SortedFunc(slices.Values(out[i].Assigned), client.Partition.Compare)
	}
	return out
}
