package group

import (
	"encoding/csv"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// Plan says for groups where their offsets are to go.
type Plan map[string]Offsets

// ReadPlan reads a file of --from-file: lines topic,partition,offset for the one group, or group,topic,partition,offset.
// Lines of other groups than those given are left out. A line that cannot be read makes the whole file an error.
func ReadPlan(file string, groups []string) (Plan, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("Unable to read file %s", file) //nolint:staticcheck // Apache Kafka's words
	}
	r := csv.NewReader(strings.NewReader(string(text)))
	r.FieldsPerRecord, r.TrimLeadingSpace = -1, true
	lines, err := r.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	out := Plan{}
	for i, fields := range lines {
		group := ""
		switch {
		case len(fields) == 3 && len(groups) == 1:
			group = groups[0]
		case len(fields) == 4:
			group, fields = fields[0], fields[1:]
		default:
			return nil, fmt.Errorf("%s, line %d: it is to be topic,partition,offset for one group, or group,topic,partition,offset", file, i+1)
		}
		partition, err := strconv.ParseInt(strings.TrimSpace(fields[1]), 10, 32)
		if err != nil || partition < 0 {
			return nil, fmt.Errorf("%s, line %d: \"%s\" is no partition", file, i+1, fields[1])
		}
		offset, err := strconv.ParseInt(strings.TrimSpace(fields[2]), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s, line %d: \"%s\" is no offset", file, i+1, fields[2])
		}
		if !slices.Contains(groups, group) {
			continue
		}
		if out[group] == nil {
			out[group] = Offsets{}
		}
		out[group][client.Partition{Topic: fields[0], Partition: int32(partition)}] = offset
	}
	return out, nil
}

// PlanColumns are the columns of new offsets for consumer and share groups.
func PlanColumns() []Column {
	return []Column{{Title: "GROUP", Width: 15}, {Title: "TOPIC", Width: 15}, {Title: "PARTITION", Width: 10}, {Title: "NEW-OFFSET"}}
}

// PrintPlan prints new offsets: as rows, with --export as a file for --from-file, or as data with --output. A group that is
// not in the plan has been refused, which with --output is a failure.
func PrintPlan(e *cli.Env, g *cli.Given, ids []string, plan Plan, columns []Column) error {
	data := cli.Table{Columns: []string{"group", "topic", "partition", "newOffset"}}
	var rows [][]string
	for _, id := range ids {
		for _, p := range AsPrinted(slices.Collect(maps.Keys(plan[id]))) {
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
