package consumergroups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

const withoutExecute = "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require " +
	"either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are scripting this command " +
	"and want to keep the current default behavior without prompting."

// checkReset refuses flags of --reset-offsets that do not go together.
func checkReset(e *cli.Env, g *cli.Given) error {
	if g.Has("dry-run") && g.Has("execute") {
		return cli.Failf("Option [reset-offsets] only accepts one of [execute] and [dry-run]")
	}
	if !g.Has("dry-run") && !g.Has("execute") {
		e.Errorf("%s", e.Wording(withoutExecute, "No action will be performed as the --execute option is missing."))
	}
	if !g.Has("group") && !g.Has("all-groups") && (!g.Has("from-file") || g.Has("topic")) {
		return cli.Failf("Option [reset-offsets] takes one of these options: [group], [all-groups]")
	}
	return groupcli.CheckTargets(g, groupcli.Targets)
}

// reset moves offsets, or shows where they would go. Everything is read, checked and asked for before the first commit.
func reset(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	target, topics, err := what(e, g, ids)
	if err != nil {
		return err
	}
	return move(ctx, e, c, g, ids, target, topics)
}

// importOffsets is --from-file without a choice of groups. It commits only what the file's groups lack, because the file may be
// older than their offsets.
func importOffsets(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	plan, err := groupcli.ReadWholePlan(e, g.Value("from-file"))
	if err != nil {
		return err
	}
	named := slices.Sorted(maps.Keys(plan))
	committed, err := group.CommittedBy(ctx, c, named)
	if err != nil {
		return err
	}
	var ids []string
	for _, id := range named {
		rows := len(plan[id])
		for p := range committed[id] {
			delete(plan[id], p)
		}
		if kept := rows - len(plan[id]); kept > 0 {
			e.Hint("group '%s' keeps its own offsets for %d of its %d rows; only --group or --all-groups replaces offsets", id, kept, rows)
		}
		if len(plan[id]) > 0 {
			ids = append(ids, id)
		}
	}
	return move(ctx, e, c, g, ids, group.NewFileTarget(plan), nil)
}

func move(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string, target *group.Target, topics []group.Topic) error {
	replaces := g.Has("group") || g.Has("all-groups")
	idle, err := selectIdle(ctx, e, c, ids, replaces)
	if err != nil {
		return err
	}
	scope, err := readScope(ctx, c, g, target, idle, topics)
	if err != nil {
		return err
	}
	plan, err := target.ResolveEach(ctx, c, idle, scope)
	if err != nil {
		return err
	}
	for _, text := range target.Moved {
		e.Noticef("\n%s\n", text)
	}
	if g.Has("execute") {
		if err := store(ctx, c, idle, plan); err != nil {
			return err
		}
	}
	return groupcli.PrintPlan(e, g, ids, plan, groupcli.PlanColumns())
}

// store tries every group, and names those that fail.
func store(ctx context.Context, c *client.Client, ids []string, plan group.Plan) error {
	if len(ids) == 1 {
		return group.Store(ctx, c, ids[0], plan[ids[0]])
	}
	failures, err := admin.CallEach(ids, func(id string) (failure, interruption error) {
		return cli.Wrap("group "+id+": ", group.Store(ctx, c, id, plan[id])), ctx.Err()
	})
	return cmp.Or(err, cli.Wrap("", errors.Join(failures...)))
}

// what reads the flags that say where to and for which topics.
func what(e *cli.Env, g *cli.Given, ids []string) (*group.Target, []group.Topic, error) {
	target, err := groupcli.ParseTarget(e, g, ids, time.Now())
	if err != nil {
		return nil, nil, err
	}
	if !target.FromFile() && !g.Has("topic") && !g.Has("all-topics") {
		return nil, nil, cli.Misusef("One of the reset scopes should be defined: --all-topics, --topic.")
	}
	topics, err := group.ParseTopics(g.Values("topic"))
	return target, topics, err
}

// selectIdle returns the groups that can be changed: they have no members, or do not exist yet. replaces says that
// offsets would be overwritten.
func selectIdle(
	ctx context.Context, e *cli.Env, c *client.Client, ids []string, replaces bool,
) (idle []string, _ error) {
	obstacles, err := admin.CallEach(ids, func(id string) (string, error) { return findObstacle(ctx, c, id, replaces) })
	for i, obstacle := range obstacles {
		if obstacle != "" {
			e.Problemf("\nError: %s\n", obstacle)
		} else {
			idle = append(idle, ids[i])
		}
	}
	return idle, err
}

// findObstacle says why a group cannot be changed, or returns "".
func findObstacle(ctx context.Context, c *client.Client, id string, replaces bool) (string, error) {
	found, err := group.DescribeConsumers(ctx, c, []string{id})
	switch {
	case err == nil && found[0].Active():
		const format = "Assignments can only be reset if the group '%s' is inactive, but the current state is %s."
		return fmt.Sprintf(format, id, found[0].State), nil
	case !errors.Is(err, kerr.GroupIDNotFound):
		return "", err
	case !replaces:
		return "", nil
	}
	// This tool would also move the offsets of a streams group's repartition topics.
	_, err = group.DescribeStreams(ctx, c, id, false)
	switch {
	case err == nil:
		return fmt.Sprintf("'%s' is a streams group; reset it with the tool for streams groups.", id), nil
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.UnsupportedVersion):
		return "", nil
	}
	return "", err
}

// readScope returns a function that lists the partitions in which a group is to move.
func readScope(
	ctx context.Context, c *client.Client, g *cli.Given, target *group.Target, ids []string, topics []group.Topic,
) (func(id string) []client.Partition, error) {
	if target.FromFile() || len(ids) == 0 {
		return func(string) []client.Partition { return nil }, nil
	}
	if !g.Has("all-topics") {
		named, err := group.Scope(ctx, c, topics)
		return func(string) []client.Partition { return slices.Clone(named) }, err
	}
	committed, err := group.CommittedBy(ctx, c, ids)
	return func(id string) []client.Partition { return group.Sorted(committed[id]) }, err
}
