package topics

import (
	"fmt"
	"math"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/topic"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const maxPreviewRows = 100

func planEmpty(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	plan, err := topic.PlanTrim(r.Ctx, r.Client, t.Topic, t.Partitions, reader.Position{Offset: math.MaxInt64})
	if err != nil {
		return nil, err
	}
	if plan.Records == 0 {
		return nil, web.Invalid("Topic %s is empty already.", t.Name)
	}
	extents := plan.ListShortened()
	change := &web.Change{
		Title: "Empty topic " + t.Name, Action: "Empty topic", Back: t.URL(), Confirm: t.Name,
		Command: t.formatEmpty(r, extents),
		Preview: g.Group{renderExtents(extents), h.H2(g.Text("Who uses it")), renderUsers(plan.Use)},
		Run: func(r *web.Request) (web.Result, error) {
			done, err := plan.Run(r.Ctx, r.Client)
			if err != nil && done > 0 { // not wrapped, because a page would show only the cause
				err = fmt.Errorf("%d of %d partitions were emptied; %s", done, len(extents), err.Error())
			}
			text := "The previewed records of " + t.Name + " were deleted."
			return web.Result{Text: text}, web.Needs(err, "DELETE on topic %s", t.Name)
		},
	}
	change.ShowPreview(plan.Preview, t.Name)
	title := "Up to " + ui.Count(plan.Records, "record") + " in " + ui.Count(len(extents), "partition") +
		" will be deleted permanently"
	const rest = "Records that arrive after this preview stay, and so do the topic's settings and the groups' offsets."
	change.Preview = g.Group{ui.Notice(ui.Bad, title, h.P(g.Text(rest))), change.Preview}
	return change, nil
}

func (t *Topic) formatEmpty(r *web.Request, extents []reader.Extent) string {
	var lines []string
	for _, e := range extents { // a topic's name has no character that JSON escapes
		lines = append(lines, fmt.Sprintf(`  {"topic": %q, "partition": %d, "offset": %d}`, t.Name, e.Partition, e.At))
	}
	return r.Command("delete-records", "--offset-json-file", "/dev/stdin") +
		" <<'EOF'\n" + `{"version": 1, "partitions": [` + "\n" + strings.Join(lines, ",\n") + "\n]}\nEOF"
}

func renderExtents(extents []reader.Extent) g.Node {
	type extent = reader.Extent
	column := func(title string, value func(extent) int64) ui.Column[extent] {
		return ui.Column[extent]{Title: title, Numeric: true, Cell: func(e extent) g.Node { return ui.Text(ui.Number(value(e))) }}
	}
	more := len(extents) - maxPreviewRows
	return g.Group{
		ui.Table[extent]{Noun: "partitions", Columns: []ui.Column[extent]{
			{Title: "Partition", Cell: func(e extent) g.Node { return ui.Text(ui.ID(e.Partition)) }},
			column("Log start", func(e extent) int64 { return e.Low }),
			column("New log start", func(e extent) int64 { return e.At }),
			column("Records", func(e extent) int64 { return e.At - e.Low }),
		}}.Render(extents[:min(len(extents), maxPreviewRows)]),
		g.If(more > 0, h.P(ui.Muted("The command lists "+ui.Count(more, "more partition")+"."))),
	}
}
