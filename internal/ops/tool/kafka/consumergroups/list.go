package consumergroups

import (
	"cmp"
	"context"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/groupcli"
)

// What --type and --state may ask for.
var (
	types  = []string{"Classic", "Consumer"}
	states = []string{"Assigning", "Dead", "Empty", "Reconciling", "CompletingRebalance", "Stable", "PreparingRebalance"}
)

// list prints names, with types and states where they are asked for or filtered by.
func list(ctx context.Context, e *cli.Env, c *client.Client, g *cli.Given) error {
	f := group.Filter{Protocols: []string{"", "consumer"}}
	var err error
	if f.Types, err = groupcli.Choices("types", g.Value("type"), types); err != nil {
		return err
	}
	if f.States, err = groupcli.Choices("state", g.Value("state"), states); err != nil {
		return err
	}
	if f.Types == nil {
		f.Types = types
	}
	all, incomplete := group.List(ctx, c, f)
	if len(all) == 0 && incomplete != nil {
		return incomplete
	}
	if g.Output != "" {
		t := cli.Table{Columns: []string{"group", "type", "state"}}
		for _, l := range all {
			t.Add(l.ID, l.Type, l.State)
		}
		return cmp.Or(e.Show(g.Output, t), incomplete)
	}
	width := 15 // names stand 10 apart from the next column
	for _, l := range all {
		width = max(width, len(l.ID))
	}
	columns := []groupcli.Column{{Title: "GROUP", Width: width + 10}}
	if g.Has("type") {
		columns = append(columns, groupcli.Column{Title: "TYPE", Width: 20})
	}
	if g.Has("state") {
		columns = append(columns, groupcli.Column{Title: "STATE", Width: 20})
	}
	if len(columns) == 1 {
		for _, l := range all {
			e.Println(l.ID)
		}
		return incomplete
	}
	var rows [][]string
	for _, l := range all {
		row := []string{l.ID}
		if g.Has("type") {
			row = append(row, group.Title(l.Type))
		}
		if g.Has("state") {
			row = append(row, l.State)
		}
		rows = append(rows, row)
	}
	groupcli.Print(e, columns, rows)
	return incomplete
}
