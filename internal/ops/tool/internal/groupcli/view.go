package groupcli

import (
	"context"
	"slices"
	"strings"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// View is one way to describe a group: a table for each, or all in one as data.
type View struct {
	Group, State string
	Columns      []Column
	Rows         [][]string
	Data         cli.Table
	Verbose      []string // the titles of the columns that the text has only with --verbose
	Tight        bool     // no empty line before the table
	Silent       bool     // the state of the group is not told
	Filled       bool     // no table without rows
}

// Add adds a line to both forms; what is unknown is a dash, or null in data.
func (v *View) Add(line ...any) {
	row := make([]string, len(line))
	for i, value := range line {
		row[i] = Or(value, value != nil)
	}
	v.Rows, v.Data.Rows = append(v.Rows, row), append(v.Data.Rows, line)
}

// Drop takes the columns with these titles out of the text; data keeps them.
func (v *View) Drop(titles ...string) {
	for _, title := range titles {
		at := slices.IndexFunc(v.Columns, func(c Column) bool { return c.Title == title })
		v.Columns = slices.Delete(v.Columns, at, at+1)
		for i := range v.Rows {
			v.Rows[i] = slices.Delete(v.Rows[i], at, at+1)
		}
	}
}

// Show prints the same view of several groups of a kind ("Consumer").
func Show(e *cli.Env, g *cli.Given, kind string, views []View) error {
	var all cli.Table
	for _, v := range views {
		all.Columns, all.Rows = v.Data.Columns, append(all.Rows, v.Data.Rows...)
		if !g.Has("verbose") {
			v.Drop(v.Verbose...)
		}
		there := v.Silent || TellState(e, kind, v.Group, v.State)
		if there && g.Output == "" && !(v.Filled && v.Rows == nil) {
			if !v.Tight {
				e.Println()
			}
			Print(e, v.Columns, v.Rows)
		}
	}
	if g.Output != "" {
		return e.Show(g.Output, all)
	}
	return nil
}

// Assignment writes partitions as "a:0,1;b:0".
func Assignment(ps []client.Partition) string {
	var topics []string
	for _, t := range client.ByTopic(ps) {
		topics = append(topics, t.Name+":"+cli.Join(t.Partitions, ","))
	}
	return strings.Join(topics, ";")
}

// Available is ListOffsets for those who show what there is: a hint says why some are missing.
func Available(ctx context.Context, e *cli.Env, c *client.Client, ps []client.Partition, at int64) (group.Offsets, error) {
	offsets, failed, err := group.ListOffsets(ctx, c, ps, at)
	if err == nil && len(failed) > 0 {
		first := group.Sorted(failed)[0]
		e.Hint("no offsets for %d of %d partitions; %s: %v", len(failed), len(ps), first, failed[first])
	}
	return offsets, err
}
