package groupcli

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// Connect connects a tool with the flags --bootstrap-server, --command-config and --timeout.
func Connect(e *cli.Env, g *cli.Given) (*client.Client, error) {
	ms, err := g.Long("timeout", 0)
	if err != nil {
		return nil, err
	}
	if ms > 0 {
		return client.ConnectWith(e, g, "default.api.timeout.ms="+strconv.FormatInt(min(ms, math.MaxInt32), 10))
	}
	return client.ConnectWith(e, g)
}

// Choices reads a list of what --state or --type wants, in any case.
func Choices(what, list string, valid []string) ([]string, error) {
	var out []string
	for _, item := range cli.Items(list) {
		item = strings.TrimSpace(item)
		if !slices.ContainsFunc(valid, func(v string) bool { return strings.EqualFold(v, item) }) {
			return nil, cli.Misusef("Invalid %s list '%s'. Valid %s are: %s", what, list, strings.TrimSuffix(what, "s")+"s", strings.Join(valid, ", "))
		}
		out = append(out, item)
	}
	return out, nil
}

// List prints the groups of a type: names, with --state also their states, which are among the known ones.
func List(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given, kind string, known ...string) error {
	states, err := Choices("state", g.Value("state"), known)
	if err != nil {
		return err
	}
	all, incomplete := group.List(ctx, c, group.Filter{Types: []string{kind}, States: states})
	if len(all) == 0 && incomplete != nil {
		return incomplete
	}
	t := cli.Table{Columns: []string{"group", "state"}}
	var rows [][]string
	for _, l := range all {
		t.Add(l.ID, l.State)
		rows = append(rows, []string{l.ID, l.State})
	}
	switch {
	case g.Output != "":
		return cmp.Or(e.Show(g.Output, t), incomplete)
	case g.Has("state"):
		Print(e, []Column{{Title: "GROUP", Width: 15}, {Title: "STATE", Width: 0}}, rows)
	default:
		for _, l := range all {
			e.Println(l.ID)
		}
	}
	return incomplete
}
