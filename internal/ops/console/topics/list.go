package topics

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

type topicRow struct {
	*Topic
	size     int64
	factors  factors
	worst    admin.Health
	affected int // partitions in the worst state
}

func loadAll(ctx context.Context, c *client.Client) ([]*Topic, error) {
	resp, err := c.Metadata(ctx, "listTopics")
	if err != nil {
		return nil, err
	}
	var all []*Topic
	brokers := liveBrokers(resp)
	for _, t := range resp.Topics {
		if t.Topic != nil {
			all = append(all, newTopic(*t.Topic, t, brokers))
		}
	}
	slices.SortFunc(all, ui.By(func(t *Topic) string { return t.Name }))
	return all, nil
}

func newTopicRow(t *Topic, s storage, minISR int) topicRow {
	row := topicRow{Topic: t, size: s.topicSize(t), factors: t.countFactors(s.moves.Reassignments)}
	for _, p := range t.Partitions {
		if state := s.health(p, minISR); state > row.worst {
			row.worst, row.affected = state, 1
		} else if state == row.worst {
			row.affected++
		}
	}
	return row
}

func listPage(r *web.Request) (web.Page, error) {
	page := web.Page{Title: "Topics"}
	all, err := web.Cached(r, "topics/all", time.Second, loadAll)
	if err != nil {
		return page, err
	}
	whole := r
	r, cancel := withWait(r)
	defer cancel()
	var s storage
	if len(all) > 0 {
		s = loadStorage(r, all...)
	}
	var rows []topicRow
	var partitions, unhealthy int
	size := int64(-1)
	for _, t := range all {
		row := newTopicRow(t, s, 0)
		if partitions += len(t.Partitions); row.size >= 0 {
			size = max(size, 0) + row.size
		}
		if row.worst >= admin.UnderReplicated {
			unhealthy++
		}
		show := r.Value("show")
		if show == "all" || show == "unhealthy" && row.worst >= admin.UnderReplicated || show == "" && !t.IsSystem() {
			rows = append(rows, row)
		}
	}
	if r.Value(refreshParam) != "" { // a frozen broker uses up the time for sizes, but must not hide the details
		r, cancel = withWait(whole)
		defer cancel()
	}
	table := renderTopics(r, rows)
	problems := ui.Stat{Label: "Unhealthy topics", Value: ui.Number(unhealthy)}
	if unhealthy > 0 {
		problems.Tone, problems.URL = ui.Warn, ui.URL("/topics", "show", "unhealthy")
	}
	// Brokers cannot report rights on names that nobody has entered yet.
	create := r.Offer(ui.ButtonLink(ui.Primary, "Create topic", "/topics/create"))
	page.Body = g.Group{
		ui.PageHeader(ui.Header{Title: "Topics", Actions: []g.Node{create}}),
		live(r, "topics", 3*time.Second,
			ui.Stats(ui.Stat{Label: "Topics", Value: ui.Number(len(all)), Note: "including internal ones"},
				ui.Stat{Label: "Partitions", Value: ui.Number(partitions)},
				ui.Stat{Label: "Size", Value: ui.SizeOrDash(size), Note: "of one replica each"}, problems),
			ui.Card("", table), s.note()),
	}
	return page, nil
}

// renderTopics reads details for the visible topics only, unless the order depends on them.
func renderTopics(r *web.Request, rows []topicRow) g.Node {
	wanted, order := rows, strings.TrimPrefix(r.Value("sort"), "-")
	if !slices.ContainsFunc(details(nil).columns(), func(c ui.Column[topicRow]) bool { return strings.EqualFold(c.Title, order) }) {
		wanted = topicTable(r, nil).Select(rows).Rows
	}
	all, err := loadDetails(r, wanted)
	if r.Ctx.Err() != nil {
		err = nil // still loading
	}
	return g.Group{web.Incomplete("Some columns are missing", err), topicTable(r, all).Render(rows)}
}

func topicTable(r *web.Request, all details) ui.Table[topicRow] {
	empty := ui.Empty("No topics", "Topics appear here once they exist and you may describe them.")
	if r.Value("show") == "unhealthy" {
		empty = ui.Empty("No unhealthy topics", "Every partition has a leader and all its replicas in sync.")
	}
	return ui.Table[topicRow]{
		URL: pageURL(r), Noun: "topics", Sort: "name", Empty: empty, Params: []string{"show"},
		Search: func(t topicRow) string { return t.Name },
		RowID:  func(t topicRow) string { return t.Name },
		Filters: ui.Select(ui.Field{Label: "Show", Name: "show", Value: r.Value("show")},
			ui.Option{Label: "Without internal"}, ui.Option{Value: "all", Label: "All"}, ui.Option{Value: "unhealthy", Label: "Unhealthy"}),
		Columns: slices.Concat([]ui.Column[topicRow]{
			{Title: "Name", Compare: ui.By(func(t topicRow) string { return t.Name }), Cell: func(t topicRow) g.Node {
				return ui.Row(ui.NameLink(t.URL(), t.Name), g.If(t.IsSystem(), ui.Badge(ui.Neutral, "Internal")))
			}},
			{Title: "Health", Wide: true, Compare: ui.By(func(t topicRow) admin.Health { return -t.worst }), Cell: func(t topicRow) g.Node {
				return ui.Row(healthBadge(t.worst), g.If(t.worst != admin.Healthy, ui.Muted(ui.Number(t.affected)+" of "+ui.Number(len(t.Partitions)))))
			}},
			{Title: "Partitions", Numeric: true, Compare: ui.By(func(t topicRow) int { return len(t.Partitions) }),
				Cell: func(t topicRow) g.Node { return ui.Text(ui.Number(len(t.Partitions))) }},
			{Title: "Replicas", Numeric: true, Compare: ui.By(func(t topicRow) int { return t.factors.least }),
				Cell: func(t topicRow) g.Node { return ui.Text(t.factors.String()) }},
			{Title: "Size", Numeric: true, Compare: ui.By(func(t topicRow) int64 { return t.size }),
				Cell: func(t topicRow) g.Node { return ui.Text(ui.SizeOrDash(t.size)) }},
		}, all.columns(), []ui.Column[topicRow]{
			{Cell: func(t topicRow) g.Node {
				records := ui.ButtonLink(ui.Small, "Records", ui.URL("/records", "topic", t.Name))
				return g.If(r.May(t.right(kmsg.ACLOperationRead)), records)
			}},
		}),
	}
}
