package groupcli

import (
	"cmp"
	"context"
	"slices"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Options surrounds a tool's own flags with those that all have, and with some of Targets.
func Options(own []cli.Option, targets []string) []cli.Option {
	connection := cli.WithConnection([]cli.Option{{Name: "timeout", Arg: "ms", Help: "timeout for requests to the cluster"}})
	return slices.Concat(connection, own, []cli.Option{
		{Name: "dry-run", Help: "with --reset-offsets: show what would change"},
		{Name: "execute", Help: "with --reset-offsets: do it"},
		{Name: "export", Help: "with --reset-offsets: print the new offsets as CSV, for --from-file"},
		cli.OutputOption,
	}, TargetOptions(targets...))
}

// CheckScope refuses --group and --topic where they mean nothing.
func CheckScope(g *cli.Given) error {
	return cmp.Or(g.Alone("group", "all-groups", "list"), g.Alone("topic", "delete", "describe", "list"))
}

// CheckDescribe refuses flags of --describe that do not go together.
func CheckDescribe(g *cli.Given) error {
	switch {
	case !g.Has("describe"):
	case !g.Has("group") && !g.Has("all-groups"):
		return cli.Failf("Option [describe] takes one of these options: [all-groups], [group]")
	case len(g.Given("members", "offsets", "state")) > 1:
		return cli.Failf("Option [describe] takes at most one of these options: [members], [offsets], [state]")
	case g.Value("state") != "":
		return cli.Failf("Option [describe] does not take a value for [state]")
	}
	return nil
}

// CheckExecute demands either --dry-run or --execute.
func CheckExecute(g *cli.Given) error {
	switch len(g.Given("dry-run", "execute")) {
	case 0:
		return cli.Failf("Option [reset-offsets] takes the option: [execute] or [dry-run]")
	case 2:
		return cli.Failf("Option [reset-offsets] only accepts one of [execute] and [dry-run]")
	}
	return nil
}

// CheckDryRun refuses --dry-run beside a deletion. Apache Kafka's tools ignore the flag there, and delete.
func CheckDryRun(g *cli.Given) error { return g.Alone("dry-run", "delete", "delete-offsets") }

// ActOnChosen passes on the groups of --group, each once, or with --all-groups those that pass the filter. If the list
// of all groups is incomplete, only --describe goes on, and fails afterwards.
func ActOnChosen(ctx context.Context, c *client.Client, g *cli.Given, f group.Filter, act func([]string) error) error {
	if !g.Has("all-groups") {
		return act(short.Unique(g.Values("group")))
	}
	var ids []string
	all, err := group.List(ctx, c, f)
	for _, l := range all {
		ids = append(ids, l.ID)
	}
	if err != nil && (len(ids) == 0 || !g.Has("describe")) {
		return err
	}
	return cmp.Or(err, act(ids))
}
