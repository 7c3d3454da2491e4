// Package sharegroups is the command kafka-share-groups: groups whose members share the records of a partition.
//
//	command.go   flags, and which of them go together
//	describe.go  --describe
//	change.go    --delete, --delete-offsets and --reset-offsets
package sharegroups

import (
	"cmp"
	"context"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

var (
	actions = []string{"list", "describe", "delete", "reset-offsets", "delete-offsets"}
	// targets are the ways to say where offsets go that share groups have.
	targets = []string{"to-datetime", "to-earliest", "to-latest", "from-file", "to-offset", "to-current"}
)

func flags() *cli.Jopt {
	return &cli.Jopt{
		About:   "Lists, describes and deletes share groups, and moves their start offsets.",
		Changes: []string{"delete", "delete-offsets", "execute"},
		Needs:   []string{"bootstrap-server"},
		Options: groupcli.Options([]cli.Option{
			{Name: "list", Help: "names of all share groups"},
			{Name: "describe", Help: "start offsets and lag of --group or --all-groups; or --members, or --state"},
			{Name: "delete", Help: "delete --group or --all-groups. Groups with members are refused"},
			{Name: "delete-offsets", Help: "delete the offsets of --group for --topic"},
			{Name: "reset-offsets", Help: "move the start offsets of a group without members; needs --dry-run or --execute"},
			{Name: "group", Arg: "name", Many: true, Help: "a group; may be given several times"},
			{Name: "all-groups", Help: "all share groups"},
			{Name: "topic", Arg: "name[:partition,…]", Many: true, Help: "a topic, or some of its partitions; may be given several times"},
			{Name: "all-topics", Help: "all topics that the group reads"},
			{Name: "offsets", With: []string{"describe"}, Help: "with --describe: start offsets and lag, which is the default"},
			{Name: "members", With: []string{"describe"}, Help: "with --describe: the members"},
			{Name: "state", Arg: "state,…", Optional: true, With: []string{"describe", "list"}, Help: "with --describe: state and coordinator; with --list: the states, or only groups in these: Empty, Stable, Dead"},
			{Name: "verbose", With: []string{"describe"}, Help: "with --describe: epochs"},
		}, targets),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --list --state",
			"--bootstrap-server 127.0.0.1:9092 --describe --group jobs --members",
			"--bootstrap-server 127.0.0.1:9092 --reset-offsets --group jobs --topic jobs --to-earliest --execute",
		},
	}
}

// Command is kafka-share-groups.
func Command() cli.Command {
	return cli.NewCommand("share-groups", "Share groups: offsets, members, state", flags, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := check(g); err != nil {
		return err
	}
	return groupcli.Run(ctx, e, g, act, "share", 0)
}

func act(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	if g.Has("list") {
		return groupcli.List(ctx, e, c, g, "share", "Dead", "Empty", "Stable")
	}
	filter := group.Filter{Types: []string{"share"}}
	return groupcli.ActOnChosen(ctx, c, g, filter, func(ids []string) error { return actOn(ctx, e, c, g, ids) })
}

func actOn(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	switch {
	case g.Has("describe"):
		return describe(ctx, e, c, g, ids)
	case g.Has("delete"):
		return remove(ctx, e, c, g, ids)
	case g.Has("delete-offsets"):
		return removeOffsets(ctx, e, c, g)
	}
	return reset(ctx, e, c, g)
}

// check refuses flags that do not go together, in the order of Apache Kafka's tool.
func check(g *cli.Given) error {
	if err := cmp.Or(groupcli.CheckDescribe(g), groupcli.CheckDryRun(g)); err != nil {
		return err
	}
	if g.Has("delete") {
		if err := checkDelete(g); err != nil {
			return err
		}
	}
	if g.Has("delete-offsets") && (!g.Has("group") || !g.Has("topic")) {
		return cli.Failf("Option [delete-offsets] takes the following options: [group], [topic]")
	}
	if g.Has("reset-offsets") {
		if err := checkReset(g); err != nil {
			return err
		}
	}
	if err := groupcli.CheckScope(g); err != nil {
		return err
	}
	if len(g.Given(actions...)) != 1 {
		return cli.Failf("Command must include exactly one action: --%s.", strings.Join(actions, ", --"))
	}
	return nil
}

func checkDelete(g *cli.Given) error {
	switch {
	case !g.Has("group") && !g.Has("all-groups"):
		return cli.Failf("Option [delete] takes the options [group] or [all-groups].")
	case g.Has("group") && g.Has("all-groups"):
		return cli.Failf("Option [delete] takes either [group] or [all-groups], not both.")
	case g.Has("topic"):
		return cli.Failf("Option [delete] does not take the options [topic] or [all-topics].")
	}
	return nil
}

func checkReset(g *cli.Given) error {
	if err := groupcli.CheckExecute(g); err != nil {
		return err
	}
	if !g.Has("group") {
		return cli.Failf("Option [reset-offsets] takes the option: [group]")
	}
	if !g.Has("topic") && !g.Has("all-topics") && !g.Has("from-file") {
		return cli.Failf("Option [reset-offsets] takes one of these options: [all-topics], [from-file], [topic]")
	}
	if len(g.Given(targets...)) == 0 {
		return cli.Failf("Option [reset-offsets] takes one of these options: [%s]", strings.Join(targets, "], ["))
	}
	return cmp.Or(groupcli.CheckTargets(g, targets), g.Alone("topic", "from-file"), g.Alone("all-topics", "from-file"))
}
