package connect

import (
	"context"
	"net/url"
	"slices"

	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	rowsPerPage   = 20
	maxTraceBytes = 32 << 10
)

func (p pages) connectorPage(r *web.Request) (web.Page, error) {
	if err := r.Enforce(viewRight()); err != nil {
		return web.Page{Title: "Connect"}, err
	}
	name := r.Value("name")
	return web.Page{Title: name, Body: g.Group{
		ui.PageHeader(ui.Header{Title: name, Crumbs: []ui.Link{{Label: "Connect", URL: listPath}}}),
		r.Live("connector", statusPath+"?"+r.URL.Query().Encode(), refresh, p.connectorRegion),
	}}, nil
}

func (p pages) connectorRegion(r *web.Request) (g.Node, error) {
	if err := p.checkView(r); err != nil {
		return nil, err
	}
	c, err := p.client.readConnector(r.Ctx, r.Value("name"))
	if err != nil {
		return nil, addDetail(r, err)
	}
	admin := isAdmin(r)
	mayChange := admin && !r.ReadOnly
	table := taskTable(r, c, mayChange)
	tasks := table.Select(c.Tasks)
	content := g.Group{
		ui.CardWith("Connector", g.If(mayChange, connectorButtons(c)), connectorFacts(r, c)),
		ui.Card("Tasks", table.Show(tasks)),
	}
	if admin {
		content = append(content, traceCard("the connector", c.Instance.Trace))
		for _, task := range tasks.Rows {
			content = append(content, traceCard("task "+ui.ID(task.ID), task.Trace))
		}
	} else if c.hasFailure() {
		content = append(content, ui.Notice(ui.Info, "An administrator can see why it failed",
			ui.Textf("Traces can quote a connector's settings, so they need the right %s.", adminRight())))
	}
	content = append(content, ui.Card("Topics", p.topicTable(r, c)))
	if err := r.Ctx.Err(); err != nil { // the page then loads the region later, and shows no false warning
		return nil, err
	}
	return content, nil
}

func connectorFacts(r *web.Request, c connector) g.Node {
	lags, err := loadLags(r, c)
	return g.Group{
		ui.Facts(
			ui.Fact{Label: "State", Value: stateBadge(c.Instance.State)},
			ui.Fact{Label: "Type", Value: ui.Name(c.Type)},
			ui.Fact{Label: "Worker", Value: ui.Name(c.Instance.Worker)},
			ui.Fact{Label: "Group", Value: lags[c.group()].Link},
			ui.Fact{Label: "Lag", Value: lags[c.group()].Lag},
		),
		web.Incomplete("The lag may be missing", err),
	}
}

func connectorButtons(c connector) g.Node {
	button := func(label, action string) g.Node {
		return ui.PostButton(ui.Small, label, ui.URL(changePath, "name", c.Name, "action", action))
	}
	state := c.Instance.State
	return g.Group{
		g.If(state != paused && state != stopped, button("Pause", "pause")),
		g.If(state != running, button("Resume", "resume")), // a failed connector may be paused too
		button("Restart", "restart"),
		g.If(c.countTasks(failed) > 0, button("Restart failed tasks", "restart-failed")),
	}
}

func taskTable(r *web.Request, c connector, mayChange bool) ui.Table[instance] {
	id := func(task instance) string { return ui.ID(task.ID) }
	state := func(task instance) string { return task.State }
	columns := []ui.Column[instance]{
		{Title: "Task", Cell: func(task instance) g.Node { return ui.Text(id(task)) }},
		{Title: "State", Compare: ui.By(state), Cell: func(task instance) g.Node { return stateBadge(task.State) }},
		{Title: "Worker", Cell: func(task instance) g.Node { return ui.Name(task.Worker) }},
	}
	if mayChange {
		columns = append(columns, ui.Column[instance]{Cell: func(task instance) g.Node {
			address := ui.URL(changePath, "name", c.Name, "action", "restart-task", "task", id(task))
			return ui.PostButton(ui.Small, "Restart task", address)
		}})
	}
	return ui.Table[instance]{
		URL: &url.URL{Path: connectorPath, RawQuery: r.URL.RawQuery}, Prefix: "tasks-", Noun: "tasks",
		PageSize: rowsPerPage, RowID: id, Columns: columns,
		Sort: "state", // failed tasks come first
	}
}

// traceCard keeps both ends of a long trace, because Java prints the root cause last.
func traceCard(owner, trace string) g.Node {
	if trace == "" {
		return nil
	}
	if len(trace) > maxTraceBytes {
		trace = trace[:maxTraceBytes/2] + "\n… (shortened) …\n" + trace[len(trace)-maxTraceBytes/2:]
	}
	return ui.Card("Trace of "+owner, ui.Pre(trace))
}

// loadTopics returns those of a connector's topics that exist and that the viewer may describe.
func (p pages) loadTopics(r *web.Request, name string) ([]string, error) {
	topics, err := p.client.listTopics(r.Ctx, name)
	if err != nil {
		return nil, addDetail(r, err)
	}
	visible, err := web.Cached(r, "connect.topics", refresh/2, listVisibleTopics)
	if err != nil {
		return nil, err
	}
	slices.Sort(topics)
	return slices.DeleteFunc(topics, func(topic string) bool { return !visible[topic] }), nil
}

// listVisibleTopics asks for all topics, because brokers log a denial for a forbidden topic that a request names.
func listVisibleTopics(ctx context.Context, c *client.Client) (map[string]bool, error) {
	all, err := c.AllTopics(ctx, true)
	visible := map[string]bool{}
	for _, t := range all {
		visible[*t.Topic] = true
	}
	return visible, err
}

func (p pages) topicTable(r *web.Request, c connector) g.Node {
	topics, err := p.loadTopics(r, c.Name)
	if err != nil { // workers can turn the tracking of topics off
		return web.Incomplete("Cannot load the topics", err)
	}
	return ui.Table[string]{
		URL: &url.URL{Path: connectorPath, RawQuery: r.URL.RawQuery}, Prefix: "topics-", Noun: "topics",
		PageSize: rowsPerPage,
		Empty: ui.Empty("No topics",
			"A topic appears when the connector reads or writes a record. You see those that you may describe."),
		Columns: []ui.Column[string]{
			{Title: "Topic", Cell: func(topic string) g.Node { return ui.NameLink(web.TopicURL(topic), topic) }},
		},
	}.Render(topics)
}
