package topics

import (
	"context"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/usage"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	usagePath       = "/topics/usage"
	usageRegionPath = "/topics/users"

	// usageRefresh is longer than that of other pages, because the offsets of all groups are read.
	usageRefresh = 5 * time.Second
)

// usagePage is the tab that shows a topic's writers and readers.
func usagePage(r *web.Request) (web.Page, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return web.Page{}, err
	}
	return t.Page(r, r.Live("usage", t.link(usageRegionPath), usageRefresh, usageRegion)), nil
}

func usageRegion(r *web.Request) (g.Node, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	read := func(ctx context.Context, c *client.Client) (*usage.Topic, error) {
		return usage.Read(ctx, c, []admin.Topic{t.Topic}, refreshWait)[0], nil
	}
	use, err := web.Cached(r, "topics/usage "+t.Name+" "+t.ID.String(), refreshInterval, read)
	if err != nil {
		return nil, err
	}
	const note = "A consumer that waits for records counts as a reader. Backups, the doctor and this console do not."
	return g.Group{
		renderGaps(use),
		ui.Card("Last use", ui.Facts(listLastUses(use)...)),
		ui.Card("Writers and readers", renderUsers(use)),
		h.P(h.Class("muted small"), g.Text(note)),
	}, nil
}

func listLastUses(t *usage.Topic) []ui.Fact {
	return []ui.Fact{
		{Label: "Last write", Value: ui.Text(t.DescribeLast(t.Use.Writes))},
		{Label: "Last read", Value: ui.Text(t.DescribeLast(t.Use.Reads))},
		{Label: "Newest record", Value: ui.Text(t.DescribeNewestRecord())},
	}
}

func renderGaps(t *usage.Topic) g.Node {
	gaps := t.ListGaps()
	paragraphs := g.Map(gaps, func(gap string) g.Node { return h.P(ui.Text(ui.Capitalize(gap))) })
	return g.If(len(gaps) > 0, ui.Notice(ui.Warn, "Some users may be missing", paragraphs))
}

func renderUsers(t *usage.Topic) g.Node {
	cell := func(show func(*traffic.User) g.Node) func(usage.User) g.Node {
		return func(u usage.User) g.Node {
			if u.Client == nil {
				return ui.None()
			}
			return show(u.Client)
		}
	}
	name := func(describe func(traffic.Client) string) func(usage.User) g.Node {
		return cell(func(u *traffic.User) g.Node { return ui.EscapedName(describe(u.Client)) })
	}
	rate := func(u *traffic.User) g.Node { return ui.Text(ui.Size(int64(u.BytesPerSecond)) + "/s") }
	return ui.Table[usage.User]{
		Noun:  "users",
		Empty: ui.Empty("No writer or reader is known", "Only the groups that you may describe are listed."),
		Columns: []ui.Column[usage.User]{
			{Title: "Role", Cell: func(u usage.User) g.Node { return ui.Text(ui.Capitalize(string(u.Role))) }},
			{Title: "Client", Cell: name(load.DescribeID)},
			{Title: "User", Cell: name(load.DescribeUser)},
			{Title: "Group", Cell: renderGroups},
			{Title: "Rate", Numeric: true, Cell: cell(rate)},
			{
				Title: "Last use", Numeric: true,
				Cell: cell(func(u *traffic.User) g.Node { return ui.Text(t.DescribeAge(u.Last)) }),
			},
		},
	}.Render(t.ListUsers())
}

func renderGroups(u usage.User) g.Node {
	if len(u.Groups) == 0 {
		return ui.None()
	}
	return ui.Row(g.Map(u.Groups, func(id string) g.Node { return ui.NameLink(web.GroupURL(id), id) }))
}
