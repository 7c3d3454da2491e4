package groupcli

import (
	"context"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/cli"
)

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

// Chosen are the groups of --group, each once, or with --all-groups those that pass the filter.
func Chosen(ctx context.Context, c *client.Client, g *cli.Given, f group.Filter) ([]string, error) {
	var ids []string
	if g.Has("all-groups") {
		all, err := group.List(ctx, c, f)
		for _, l := range all {
			ids = append(ids, l.ID)
		}
		return ids, err
	}
	for _, id := range g.Values("group") {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}
