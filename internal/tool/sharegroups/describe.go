package sharegroups

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
	"weir/internal/tool/internal/group"
)

func list(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	f := group.Filter{Types: []string{"share"}}
	var err error
	if f.States, err = group.Choices("state", g.Value("state"), []string{"Dead", "Empty", "Stable"}); err != nil {
		return err
	}
	all, err := group.List(ctx, c, f)
	if err != nil {
		return err
	}
	return group.PrintStates(e, g, all)
}

// shared is a share group as its coordinator describes it.
type shared = kmsg.ShareGroupDescribeResponseGroup

// ask describes groups in the given order. The first one that cannot be described is the error.
func ask(ctx context.Context, c *client.Client, ids []string) ([]shared, error) {
	return client.Retry(ctx, c, func() ([]shared, error) { return askOnce(ctx, c, ids) })
}

func askOnce(ctx context.Context, c *client.Client, ids []string) ([]shared, error) {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = ids
	resp, err := client.Ask[*kmsg.ShareGroupDescribeResponse](ctx, c, "describeShareGroups", req)
	if err != nil {
		return nil, err
	}
	found := map[string]shared{}
	for _, g := range resp.Groups {
		found[g.GroupID] = g
	}
	var out []shared
	for _, id := range ids {
		if err := client.Refused(found[id].ErrorCode, found[id].ErrorMessage); err != nil {
			return nil, err
		}
		out = append(out, found[id])
	}
	return out, nil
}

func describe(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	ids, err := chosen(ctx, c, g)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return group.Show(e, g.Output, "Share", nil)
	}
	groups, err := ask(ctx, c, ids)
	if err != nil {
		return err
	}
	var views []group.View
	for _, one := range groups {
		var v group.View
		switch {
		case g.Has("members"):
			v = members(one, g.Has("verbose"))
			v.Filled = true
		case g.Has("state"):
			v, err = state(ctx, c, one, g.Has("verbose"))
		default:
			v, err = offsets(ctx, c, one.GroupID, g.Has("verbose"))
			v.Silent = true
		}
		if err != nil {
			return err
		}
		v.Group, v.State = one.GroupID, one.GroupState
		views = append(views, v)
	}
	return group.Show(e, g.Output, "Share", views)
}

func offsets(ctx context.Context, c *client.Client, id string, verbose bool) (group.View, error) {
	v := group.View{
		Columns: []group.Column{
			{Title: "GROUP", Width: 15}, {Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "LEADER-EPOCH", Width: 13},
			{Title: "START-OFFSET", Width: 13}, {Title: "LAG"},
		},
		Data: cli.Table{Columns: []string{"group", "topic", "partition", "leaderEpoch", "startOffset", "lag"}},
	}
	starts, err := startOffsets(ctx, c, id)
	if err != nil {
		return v, err
	}
	for _, p := range group.Sorted(starts) {
		s := starts[p]
		v.Add(id, p.Topic, p.Partition, group.IfKnown(s.LeaderEpoch), group.IfKnown(s.StartOffset), group.IfKnown(s.Lag))
	}
	if !verbose {
		v.Drop("LEADER-EPOCH")
	}
	return v, nil
}

// startOffsets says from where a group reads partitions.
func startOffsets(ctx context.Context, c *client.Client, id string) (map[client.Partition]kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	one := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	one.GroupID = id // without topics: all
	req.Groups = append(req.Groups, one)
	resp, err := client.Ask[*kmsg.DescribeShareGroupOffsetsResponse](ctx, c, "listShareGroupOffsets", req)
	if err != nil {
		return nil, err
	}
	out := map[client.Partition]kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{}
	for _, g := range resp.Groups {
		if err := client.Refused(g.ErrorCode, g.ErrorMessage); err != nil {
			return nil, err
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if err := client.Refused(p.ErrorCode, p.ErrorMessage); err != nil {
					return nil, fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
				}
				out[client.Partition{Topic: t.Topic, Partition: p.Partition}] = p
			}
		}
	}
	return out, nil
}

func members(g shared, verbose bool) group.View {
	v := group.View{
		Columns: []group.Column{
			{Title: "GROUP", Width: 15}, {Title: "CONSUMER-ID", Width: 15}, {Title: "HOST", Width: 15}, {Title: "CLIENT-ID", Width: 15},
			{Title: "#PARTITIONS", Width: 12}, {Title: "MEMBER-EPOCH", Width: 13}, {Title: "ASSIGNMENT"},
		},
		Data: cli.Table{Columns: []string{"group", "consumerId", "host", "clientId", "partitions", "memberEpoch", "assignment"}},
	}
	for _, m := range g.Members {
		var ps []client.Partition
		for _, t := range m.Assignment.TopicPartitions {
			for _, n := range t.Partitions {
				ps = append(ps, client.Partition{Topic: t.Topic, Partition: n})
			}
		}
		v.Add(g.GroupID, m.MemberID, m.ClientHost, m.ClientID, len(ps), m.MemberEpoch, group.Assignment(ps))
	}
	if !verbose {
		v.Drop("MEMBER-EPOCH")
	}
	return v
}

func state(ctx context.Context, c *client.Client, g shared, verbose bool) (group.View, error) {
	v := group.View{
		Columns: []group.Column{
			{Title: "GROUP", Width: 15}, {Title: "COORDINATOR (ID)", Width: 25}, {Title: "STATE", Width: 15}, {Title: "GROUP-EPOCH", Width: 12},
			{Title: "ASSIGNMENT-EPOCH", Width: 17}, {Title: "#MEMBERS"},
		},
		Data: cli.Table{Columns: []string{"group", "coordinator", "state", "groupEpoch", "assignmentEpoch", "members"}},
	}
	at, err := group.Coordinators(ctx, c, []string{g.GroupID})
	if err != nil {
		return v, err
	}
	v.Add(g.GroupID, at[g.GroupID].String(), g.GroupState, g.GroupEpoch, g.AssignmentEpoch, len(g.Members))
	if !verbose {
		v.Drop("GROUP-EPOCH", "ASSIGNMENT-EPOCH")
	}
	return v, nil
}
