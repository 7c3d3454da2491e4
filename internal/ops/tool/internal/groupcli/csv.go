package groupcli

import (
	"encoding/csv"
	"strconv"

	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// PlanColumns are the columns of new offsets for consumer and share groups.
func PlanColumns() []Column {
	return []Column{{Title: "GROUP", Width: 15}, {Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "NEW-OFFSET"}}
}

// PrintPlan prints new offsets: as rows, with --export as a file for --from-file, or as data with --output. A group that is
// not in the plan has been refused, which with --output is a failure.
func PrintPlan(e *cli.Env, g *cli.Given, ids []string, plan group.Plan, columns []Column) error {
	data := cli.Table{Columns: []string{"group", "topic", "partition", "newOffset"}}
	var rows [][]string
	for _, id := range ids {
		for _, p := range group.Sorted(plan[id]) {
			data.Add(id, p.Topic, p.Partition, plan[id][p])
			rows = append(rows, []string{id, p.Topic, strconv.Itoa(int(p.Partition)), strconv.FormatInt(plan[id][p], 10)})
		}
	}
	switch {
	case g.Output != "":
		err := e.Show(g.Output, data)
		for _, id := range ids {
			if _, planned := plan[id]; !planned && err == nil {
				return cli.Exit(1)
			}
		}
		return err
	case g.Has("export"):
		w := csv.NewWriter(e.Stdout)
		for _, r := range rows {
			if len(g.Values("group")) == 1 {
				r = r[1:]
			}
			if err := w.Write(r); err != nil {
				return err
			}
		}
		w.Flush()
		return w.Error()
	}
	e.Println()
	Print(e, columns, rows)
	return nil
}
