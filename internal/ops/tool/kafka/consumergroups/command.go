// Package consumergroups is the command kafka-consumer-groups: lists, describes and deletes groups of consumers, and moves
// their offsets.
//
//	command.go   flags, and which of them go together
//	list.go      --list
//	describe.go  --describe, with offsets, members or state
//	delete.go    --delete-offsets
//	reset.go     --reset-offsets
package consumergroups

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

var actions = []string{"list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex"}

func flags() *cli.Jopt {
	return &cli.Jopt{
		About:   "Lists, describes and deletes groups of consumers, and moves their offsets.",
		Changes: []string{"delete", "delete-offsets", "execute"},
		Options: groupcli.Options([]cli.Option{
			{Name: "list", Help: "names of all groups"},
			{Name: "describe", Help: "offsets and lag of --group or --all-groups; or --members, or --state"},
			{Name: "delete", Help: "delete --group or --all-groups, with their offsets. Groups with members are refused"},
			{Name: "delete-offsets", Help: "delete the offsets that --group has committed for --topic"},
			{Name: "reset-offsets", Help: "move the offsets of groups without members: see the flags --to-…, --shift-by, --by-duration, --from-file. Nothing changes without --execute. " +
				"Without --group or --all-groups, --from-file sets only the offsets that the file's groups lack"},
			{Name: "validate-regex", Arg: "pattern", Help: "say whether brokers understand the pattern of a subscription; needs no cluster"},
			{Name: "group", Arg: "name", Many: true, Help: "a group; may be given several times"},
			{Name: "all-groups", Help: "all groups"},
			{Name: "topic", Arg: "name[:partition,…]", Many: true, Help: "a topic, or some of its partitions; may be given several times"},
			{Name: "all-topics", Help: "all topics for which a group has committed offsets"},
			{Name: "offsets", With: []string{"describe"}, Help: "with --describe: offsets and lag, which is the default"},
			{Name: "members", With: []string{"describe"}, Help: "with --describe: the members"},
			{Name: "state", Arg: "state,…", Optional: true, With: []string{"describe", "list"}, Help: "with --describe: state and coordinator; with --list: the states, or only groups in these"},
			{Name: "type", Arg: "type,…", Optional: true, With: []string{"list"}, Help: "with --list: the types, or only groups of these: classic, consumer"},
			{Name: "verbose", With: []string{"describe"}, Help: "with --describe: epochs, assignments"},
		}, groupcli.Targets),
		Examples: []string{
			"--bootstrap-server 127.0.0.1:9092 --list --state",
			"--bootstrap-server 127.0.0.1:9092 --describe --group orders",
			"--bootstrap-server 127.0.0.1:9092 --reset-offsets --group orders --topic orders:0,1 --to-earliest --dry-run",
			"--bootstrap-server 127.0.0.1:9092 --reset-offsets --group orders --all-topics --to-datetime 2026-01-31T00:00:00.000 --execute",
			"--bootstrap-server 127.0.0.1:9092 --reset-offsets --group orders --all-topics --to-current --export > offsets.csv",
		},
	}
}

// Command is kafka-consumer-groups.
func Command() cli.Command {
	return cli.NewCommand("consumer-groups", "Consumer groups: lag, members, state; reset their offsets", flags, run)
}

func run(ctx context.Context, e *cli.Env, g *cli.Given) error {
	if err := check(e, g); err != nil {
		return err
	}
	if g.Has("validate-regex") {
		validate(e, g.Value("validate-regex"))
		return nil
	}
	return groupcli.Run(ctx, e, g, act, "consumer", 0)
}

// act does what is asked for. kafka-consumer-groups prints a failure from here on to standard output and exits with 0.
func act(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	if g.Has("list") {
		return list(ctx, e, c, g)
	}
	filter := group.Filter{Types: types, Protocols: []string{"", "consumer"}}
	return groupcli.ActOnChosen(ctx, c, g, filter, func(ids []string) error { return actOn(ctx, e, c, g, ids) })
}

func actOn(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, ids []string) error {
	switch {
	case g.Has("describe"):
		return describe(ctx, e, c, g, ids)
	case g.Has("delete"):
		_, err := groupcli.Delete(ctx, e, c, g.Output, "consumer", ids, nil)
		return err
	case g.Has("delete-offsets"):
		return removeOffsets(ctx, e, c, g)
	case !g.Has("group") && !g.Has("all-groups"):
		return importOffsets(ctx, e, c, g)
	}
	return reset(ctx, e, c, g, ids)
}

// check refuses flags that do not go together, in the order of Apache Kafka's tool.
func check(e *cli.Env, g *cli.Given) error {
	if !g.Has("validate-regex") {
		if err := g.Need("bootstrap-server"); err != nil {
			return err
		}
	}
	if err := cmp.Or(groupcli.CheckDescribe(g), groupcli.CheckDryRun(g)); err != nil {
		return err
	}
	if g.Has("delete") {
		if !g.Has("group") && !g.Has("all-groups") {
			return cli.Failf("Option [delete] takes one of these options: [group], [all-groups]")
		}
		if g.Has("topic") {
			return cli.Failf("The consumer does not support topic-specific offset deletion from a consumer group.")
		}
	}
	if g.Has("delete-offsets") && (!g.Has("group") || !g.Has("topic")) {
		return cli.Failf("Option [delete-offsets] takes the following options: [group], [topic]")
	}
	if g.Has("reset-offsets") {
		if err := checkReset(e, g); err != nil {
			return err
		}
	}
	if err := groupcli.CheckScope(g); err != nil {
		return err
	}
	if len(g.Given(actions...)) != 1 {
		return cli.Failf("Command must include exactly one action: --%s", strings.Join(actions, ", --"))
	}
	return nil
}

// validate says whether a pattern is one of RE2, which brokers use for subscriptions.
func validate(e *cli.Env, pattern string) {
	_, err := regexp.Compile(pattern)
	var bad *syntax.Error
	if errors.As(err, &bad) {
		e.Problemf("The regular expression `%s` is invalid: %s.\n", pattern, bad.Code)
		return
	}
	e.Printf("The regular expression `%s` is valid.\n", pattern)
}
