package records

import (
	"cmp"
	"math"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/reader"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const pageRetryTime = 500 * time.Millisecond

func (a *area) browsePage(r *web.Request) (web.Page, error) {
	if r.Value("topic") == "" {
		return web.Page{Title: "Records", Section: "/topics", Body: g.Group{ui.PageHeader(ui.Header{Title: "Records"}),
			ui.Empty("Choose a topic", "Records are shown for one topic at a time.", ui.ButtonLink(ui.Primary, "Go to topics", "/topics"))}}, nil
	}
	t, err := loadTopic(r)
	if err != nil {
		return web.Page{}, err
	}
	all := "All"
	if len(t.Partitions) > maxPagedPartitions {
		all = "0-" + ui.ID(maxPagedPartitions-1)
	}
	form := toolbar("/records", t.Name, partitionField(r, t, all),
		startFields(r, ui.Option{Label: "Newest"}, ui.Option{Value: "oldest", Label: "Oldest"}), formatFields(r), committedField(r),
		ui.Button(ui.Primary, "Show"))
	body, err := a.renderPage(r, t)
	if err != nil {
		body = web.ErrorNode(err)
	}
	return t.Page(r, tableCard(form, body)), nil
}

func (a *area) renderPage(r *web.Request, t *topics.Topic) (g.Node, error) {
	partitions, err := selectPartitions(t, r.Value("partition"))
	if err != nil {
		return nil, err
	}
	v, err := a.newView(r, t)
	if err != nil {
		return nil, err
	}
	var limited g.Node
	if len(partitions) > maxPagedPartitions {
		partitions = partitions[:maxPagedPartitions]
		limited = ui.Notice(ui.Info, "Showing partitions "+ui.ID(partitions[0].ID)+" to "+ui.ID(partitions[len(partitions)-1].ID),
			h.P(ui.Textf("A page merges up to %d partitions. Enter another range above, or use Search or Live, which read all.", len(partitions))))
	}
	before, after := r.Value("before"), r.Value("after")
	pos, err := parseStart(r, cmp.Or(before, after), math.MaxInt64)
	if err != nil {
		return nil, err
	}
	newestFirst := r.Value("start") == "" || r.Value("start") == "newest"
	rd := a.newReader(r, t, pageRetryTime)
	extents := rd.Locate(r.Ctx, partitions, pos)
	p, err := rd.readPage(r.Ctx, v, extents, before != "" || after == "" && newestFirst)
	if err != nil {
		return nil, err
	}
	if newestFirst {
		slices.Reverse(p.rows)
	}
	failures := renderFailures(t, p.spans)
	var held g.Node
	if failures == nil {
		held = rd.renderHeld(r.Ctx, partitions)
	}
	table := v.table("")
	table.Empty = ui.Empty("No records here", "")
	if p.older != nil && p.newer == nil && failures == nil {
		table.Empty = ui.Empty("No records here", "This position is at or beyond the end of the log. Older shows the last records.")
	}
	if p.older == nil && p.newer == nil && failures == nil {
		text := "Nothing has been written here, or it has been deleted."
		if slices.ContainsFunc(extents, func(e reader.Extent) bool { return e.Low < e.High }) {
			text = "The log has only records that were aborted or compacted away, and markers of transactions."
		}
		table.Empty = ui.Empty("No records", text,
			ui.ButtonLink(ui.Plain, "Wait for new records", ui.URL("/records/follow", "topic", t.Name, "partition", r.Value("partition"))))
	}
	if held != nil {
		table.Empty = ui.Empty("No committed records here", "")
	}
	return g.Group{
		limited, failures, held,
		g.If(p.timedOut, ui.Notice(ui.Warn, "Reading took too long", h.P(g.Text("This page is incomplete. The links below continue from it.")))),
		table.Render(p.rows), renderPager(r, p, newestFirst), v.exportLinks(p.rows),
	}, nil
}

func renderPager(r *web.Request, p page, newestFirst bool) g.Node {
	if p.older == nil && p.newer == nil {
		return nil
	}
	type target struct {
		label string
		param string
		at    []int64
	}
	link := func(to target, rel string) g.Node {
		if to.at == nil {
			return h.Span(h.Class(string(ui.Small)), h.Aria("disabled", "true"), g.Text(to.label))
		}
		href := r.LinkWith("before", "", "after", "", to.param, formatCursor(to.at))
		return h.A(h.Class(string(ui.Small)), h.Rel(rel), h.Href(href), g.Text(to.label))
	}
	previous, next, order := target{"Older", "before", p.older}, target{"Newer", "after", p.newer}, ", oldest first"
	if newestFirst {
		previous, next, order = next, previous, ", newest first"
	}
	return h.Nav(h.Class("pager"), h.Aria("label", "Pages"), ui.Muted(ui.Count(len(p.rows), "record")+order),
		link(previous, "prev"), link(next, "next"))
}
