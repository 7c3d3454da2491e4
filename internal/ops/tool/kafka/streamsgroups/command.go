// Package streamsgroups is the command kafka-streams-groups: the groups of Kafka Streams applications whose tasks the brokers
// assign (KIP-1071).
//
//	command.go   flags, and which of them go together
//	describe.go  --describe
//	topology.go  --describe --topology
//	change.go    --delete, --delete-offsets and --reset-offsets
package streamsgroups

import (
	"cmp"
	"context"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

var streamsOnly = group.Filter{Types: []string{"streams"}}

func flags() *cli.Jopt {
	return &cli.Jopt{
		About:   "Lists, describes and deletes streams groups, and moves the offsets of their input.",
		Changes: []string{"delete", "delete-offsets", "execute"},
		Options: groupcli.Options([]cli.Option{
			{Name: "list", Help: "names of all streams groups"},
			{Name: "describe", Help: "lag of the active tasks of --group or --all-groups; or --members, --state or --topology"},
			{Name: "delete", Help: "delete --group or --all-groups. Groups with members are refused"},
			{Name: "delete-offsets", Help: "delete the offsets that --group has committed for --input-topic or --all-input-topics"},
			{Name: "reset-offsets", Help: "move the offsets of groups without members; needs --dry-run or --execute"},
			{Name: "group", Arg: "name", Many: true, Help: "a group; may be given several times"},
			{Name: "all-groups", Help: "all streams groups"},
			{Name: "input-topic", Arg: "name[:partition,…]", Many: true, Help: "a topic that the group reads, or some of its partitions; may be given several times"},
			{Name: "all-input-topics", Help: "all source topics for which the group has committed offsets"},
			{Name: "delete-internal-topic", Arg: "name", Many: true, Help: "with --reset-offsets --execute: also delete this changelog or repartition topic"},
			{Name: "delete-all-internal-topics", Help: "with --delete or --reset-offsets --execute: also delete all changelog and repartition topics"},
			{Name: "offsets", With: []string{"describe"}, Help: "with --describe: the lag, which is the default"},
			{Name: "members", With: []string{"describe"}, Help: "with --describe: the members and their tasks"},
			{Name: "state", Arg: "state,…", Optional: true, With: []string{"describe", "list"}, Help: "with --describe: state and coordinator; with --list: the states, or only groups in these"},
			{Name: "topology", With: []string{"describe"}, Help: "with --describe: the processors, which only Apache Kafka with a plug-in stores"},
			{Name: "verbose", With: []string{"describe"}, Help: "with --describe: epochs, offsets, target assignments"},
		}, groupcli.Targets),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --describe --group word-count --members",
			"--bootstrap-server 127.0.0.1:9092 --reset-offsets --group word-count --all-input-topics --to-earliest --dry-run",
			"--bootstrap-server 127.0.0.1:9092 --delete --group word-count --delete-all-internal-topics",
		},
	}
}

// Command is kafka-streams-groups.
func Command() cli.Command {
	return cli.NewCommand("streams-groups", "Streams groups: lag, tasks, state; reset their offsets", flags, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := cmp.Or(g.Need("bootstrap-server"), checkDescribe(g), checkReset(g), checkDeletions(g), g.Alone("group", "all-groups", "list")); err != nil {
		return err
	}
	if len(g.Given("list", "describe", "delete", "reset-offsets", "delete-offsets")) != 1 {
		return cli.Failf("Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets.")
	}
	return groupcli.Run(ctx, e, g, act, "streams", 1)
}

func act(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	if g.Has("list") {
		return groupcli.List(ctx, e, c, g, "streams", "Assigning", "Dead", "Empty", "NotReady", "Reconciling", "Stable")
	}
	return groupcli.ActOnChosen(ctx, c, g, streamsOnly, func(ids []string) error { return actOn(ctx, e, c, g, ids) })
}

func actOn(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	switch {
	case g.Has("topology"):
		return printTopologies(ctx, e, c, ids)
	case g.Has("describe"):
		return describe(ctx, e, c, g, ids)
	case g.Has("delete"):
		return remove(ctx, e, c, g, ids)
	case g.Has("delete-offsets"):
		return removeOffsets(ctx, e, c, g, ids[0])
	}
	return reset(ctx, e, c, g, ids)
}

func checkDescribe(g *cli.Given) error {
	if len(g.Given("members", "offsets", "state", "topology")) > 1 {
		return cli.Failf("Option [describe] takes at most one of these options: [members], [offsets], [state], [topology]")
	}
	return cmp.Or(groupcli.CheckDescribe(g), g.Alone("topology", "output"))
}

func checkReset(g *cli.Given) error {
	if !g.Has("reset-offsets") {
		return nil
	}
	if err := groupcli.CheckExecute(g); err != nil {
		return err
	}
	if !g.Has("group") && !g.Has("all-groups") {
		return cli.Failf("Option [reset-offsets] takes one of these options: [all-groups], [group]")
	}
	if len(g.Given("input-topic", "all-input-topics", "from-file")) == 0 {
		return cli.Failf("One of the reset scopes should be defined: --all-input-topics, --input-topic.")
	}
	return groupcli.CheckTargets(g, groupcli.Targets)
}

func checkDeletions(g *cli.Given) error {
	resetting := g.Has("reset-offsets") && g.Has("execute")
	switch {
	case g.Has("delete") && !g.Has("group") && !g.Has("all-groups"):
		return cli.Failf("Option [delete] takes one of these options: [all-groups], [group]")
	case g.Has("delete") && (g.Has("input-topic") || g.Has("all-input-topics")):
		return cli.Failf("Kafka Streams does not support topic-specific offset deletion from a streams group.")
	case g.Has("delete-offsets") && (!g.Has("group") || !g.Has("input-topic") && !g.Has("all-input-topics")):
		return cli.Failf("Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]")
	case g.Has("delete-offsets") && len(g.Values("group")) > 1:
		return cli.Failf("Option [delete-offsets] supports only one [group] at a time, but found: [%s]", strings.Join(g.Values("group"), ", "))
	case g.Has("delete-all-internal-topics") && !g.Has("delete") && !g.Has("reset-offsets"):
		return cli.Failf("Option [delete-all-internal-topics] takes one of these options: [delete], [reset-offsets]")
	case g.Has("delete-all-internal-topics") && !g.Has("delete") && !resetting:
		return cli.Failf("Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used.")
	case g.Has("delete-internal-topic") && !resetting:
		return cli.Failf("Option [delete-internal-topic] takes [reset-offsets] when [execute] is used.")
	}
	return groupcli.CheckDryRun(g)
}
