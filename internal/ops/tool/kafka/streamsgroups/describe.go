package streamsgroups

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
	"weir/internal/ops/tool/internal/short"
)

// application is a streams group as its coordinator describes it. Its Topology is never nil.
type application = kmsg.StreamsGroupDescribeResponseGroup

func describe(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	apps, err := admin.CallEach(ids, func(id string) (*application, error) {
		return group.DescribeStreams(ctx, c, id, false)
	})
	if err != nil {
		return err
	}
	views, err := admin.CallEach(apps, func(app *application) (v groupcli.View, err error) {
		switch {
		case g.Has("members"):
			v = members(app, g.Has("verbose"))
		case g.Has("state"):
			v, err = state(ctx, c, app)
		default:
			v, err = lags(ctx, e, c, app, g.Has("verbose"))
		}
		v.Silent, v.Tight, v.Filled = true, true, true
		return v, err
	})
	if err != nil {
		return err
	}
	for i, app := range apps {
		if g.Has("state") && app.State == "Empty" && g.Output == "" {
			e.KafkaOnly().Printf("\nError: Streams group '%s' has no active members.\n", ids[i])
		}
		if len(app.Members) == 0 && !g.Has("state") {
			e.Hint("%s has no members, and so no tasks to show", ids[i])
		}
	}
	return groupcli.Show(e, g, "Streams", views)
}

// lags counts from the committed offset, without one from the start of the log.
func lags(ctx context.Context, e *cli.Env, c *client.Client, app *application, verbose bool) (groupcli.View, error) {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "CURRENT-OFFSET", Width: 15},
			{Title: "LEADER-EPOCH", Width: 15}, {Title: "LOG-END-OFFSET", Width: 15}, {Title: "OFFSET-LAG", Width: 15},
		},
		Data: cli.Table{Columns: []string{"group", "topic", "partition", "currentOffset", "leaderEpoch", "logEndOffset", "lag"}},
	}
	ps := group.ActivePartitions(app.Topology, app.Members...)
	committed, err := group.Committed(ctx, c, app.Group)
	if err != nil {
		return v, err
	}
	starts, err := groupcli.Available(ctx, e, c, ps, group.Earliest)
	if err != nil {
		return v, err
	}
	ends, err := groupcli.Available(ctx, e, c, group.Sorted(starts), group.Latest)
	if err != nil {
		return v, err
	}
	for _, p := range group.InOrder(ps) {
		var offset, epoch, end, lag any
		from := starts[p]
		if commit, ok := committed[p]; ok {
			from, offset, epoch = commit.Offset, commit.Offset, short.Number(commit.LeaderEpoch)
		}
		if at, ok := ends[p]; ok {
			end, lag = at, at-from
		}
		v.Add(app.Group, p.Topic, p.Partition, offset, epoch, end, lag)
	}
	if !verbose {
		v.Columns[len(v.Columns)-1].Width = 0
		v.Drop("CURRENT-OFFSET", "LEADER-EPOCH", "LOG-END-OFFSET")
	}
	return v, nil
}

func names(topics []kmsg.TopicInfo) []string {
	var out []string
	for _, t := range topics {
		out = append(out, t.Topic)
	}
	return out
}

func members(app *application, verbose bool) groupcli.View {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "TARGET-ASSIGNMENT-EPOCH", Width: 25}, {Title: "TOPOLOGY-EPOCH", Width: 14}, {Title: "MEMBER", Width: 15},
			{Title: "MEMBER-PROTOCOL", Width: 15}, {Title: "MEMBER-EPOCH", Width: 15}, {Title: "PROCESS", Width: 15}, {Title: "CLIENT-ID", Width: 15},
			{Title: "ASSIGNMENTS"},
		},
		Verbose: []string{"TARGET-ASSIGNMENT-EPOCH", "TOPOLOGY-EPOCH", "MEMBER-PROTOCOL", "MEMBER-EPOCH"},
		Data:    cli.Table{Columns: []string{"group", "assignmentEpoch", "topologyEpoch", "memberId", "protocol", "memberEpoch", "processId", "clientId", "assignment"}},
	}
	for _, m := range app.Members {
		protocol, tasks := "streams", assignment("", m.Assignment)
		if m.IsClassic {
			protocol = "classic"
		}
		if verbose {
			tasks += assignment("TARGET-", m.TargetAssignment)
		}
		v.Add(app.Group, app.AssignmentEpoch, app.Topology.Epoch, m.MemberID, protocol, m.MemberEpoch, m.ProcessID, m.ClientID, tasks)
	}
	return v
}

// assignment writes tasks as "ACTIVE: 0:[0,1]; 1:[0]; STANDBY: 0:[2]; ".
func assignment(prefix string, a kmsg.StreamsAssignment) string {
	var b strings.Builder
	write := func(role string, all []kmsg.TaskIDs) {
		if len(all) > 0 {
			b.WriteString(prefix + role + ": ")
		}
		for _, tasks := range all {
			fmt.Fprintf(&b, "%s:[%s]; ", tasks.SubtopologyID, cli.Join(tasks.Partitions, ","))
		}
	}
	write("ACTIVE", a.ActiveTasks)
	write("STANDBY", a.StandbyTasks)
	write("WARMUP", a.WarmupTasks)
	return b.String()
}

func state(ctx context.Context, c *client.Client, app *application) (groupcli.View, error) {
	v := groupcli.View{
		Columns: []groupcli.Column{
			{Title: "GROUP", Width: 15}, {Title: "COORDINATOR (ID)", Width: 25}, {Title: "ASSIGNOR", Width: 15},
			{Title: "STATE", Width: 25}, {Title: "GROUP-EPOCH", Width: 15},
			{Title: "TARGET-ASSIGNMENT-EPOCH", Width: 25}, {Title: "#MEMBERS"},
		},
		Verbose: []string{"GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"},
		Data: cli.Table{Columns: []string{
			"group", "coordinator", "assignor", "state", "groupEpoch", "assignmentEpoch", "members",
		}},
	}
	at, err := group.Coordinators(ctx, c, []string{app.Group})
	if err != nil {
		return v, err
	}
	node := at[app.Group]
	var assignor any
	if app.AssignorName != nil {
		assignor = *app.AssignorName
	}
	coordinator := fmt.Sprintf("%s:%d (%d)", node.Host, node.Port, node.ID)
	v.Add(app.Group, coordinator, assignor, app.State, app.Epoch, app.AssignmentEpoch, len(app.Members))
	return v, nil
}
