package connect

import (
	"net/url"

	g "maragu.dev/gomponents"

	"weir/internal/ops/console/groups"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func (p pages) listPage(r *web.Request) (web.Page, error) {
	if err := r.Enforce(viewRight()); err != nil {
		return web.Page{Title: "Connect"}, err
	}
	return web.Page{Title: "Connect", Body: g.Group{
		ui.PageHeader(ui.Header{Title: "Connect"}),
		r.Live("connectors", tablePath+"?"+r.URL.Query().Encode(), refresh, p.listRegion),
	}}, nil
}

func (p pages) listRegion(r *web.Request) (g.Node, error) {
	if err := p.checkView(r); err != nil {
		return nil, err
	}
	all, err := p.client.listConnectors(r.Ctx)
	if err != nil {
		return nil, addDetail(r, err)
	}
	view := listTable(r, nil).Select(all)
	lags, err := loadLags(r, view.Rows...)
	if err := r.Ctx.Err(); err != nil { // the page then loads the region later, and shows no false warning
		return nil, err
	}
	return g.Group{
		web.Incomplete("Some lags may be missing", err),
		ui.Card("", listTable(r, lags).Show(view)),
	}, nil
}

func loadLags(r *web.Request, connectors ...connector) (map[string]groups.Summary, error) {
	var ids []string
	for _, c := range connectors {
		if id := c.group(); id != "" {
			ids = append(ids, id)
		}
	}
	return groups.Summarize(r, ids)
}

func listTable(r *web.Request, lags map[string]groups.Summary) ui.Table[connector] {
	name := func(c connector) string { return c.Name }
	state := func(c connector) string { return c.Instance.State }
	return ui.Table[connector]{
		URL: &url.URL{Path: listPath, RawQuery: r.URL.RawQuery}, Noun: "connectors", Sort: "connector",
		RowID: name, Search: searchText,
		Empty: ui.Empty("No connectors", "Create one with Connect's REST API."),
		Columns: []ui.Column[connector]{
			{Title: "Connector", Compare: ui.By(name), Cell: func(c connector) g.Node {
				return ui.NameLink(connectorURL(c.Name), c.Name)
			}},
			{Title: "Type", Cell: func(c connector) g.Node { return ui.Name(c.Type) }},
			{Title: "State", Compare: ui.By(state), Cell: func(c connector) g.Node { return stateBadge(state(c)) }},
			{Title: "Tasks", Compare: ui.By(func(c connector) int { return -c.countTasks(failed) }), Cell: tasksCell},
			{Title: "Lag", Numeric: true, Cell: func(c connector) g.Node {
				if summary, ok := lags[c.group()]; ok {
					return summary.Lag
				}
				return ui.None()
			}},
		},
	}
}

// searchText lets "failed" find a connector that is running while its tasks have failed.
func searchText(c connector) string {
	text := c.Name + " " + c.Type + " " + c.Instance.State
	if c.hasFailure() {
		text += " " + failed
	}
	return text
}

func tasksCell(c connector) g.Node {
	failures := c.countTasks(failed)
	return ui.Row(
		ui.Textf("%d of %d running", c.countTasks(running), len(c.Tasks)),
		g.If(failures > 0, ui.Badge(ui.Bad, ui.Number(failures)+" failed")),
	)
}
