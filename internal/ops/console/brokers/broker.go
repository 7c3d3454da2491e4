package brokers

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

const safeRefresh = 5 * time.Second

func brokerID(r *web.Request) (int32, error) {
	id, err := r.Int("id", -1, 0, math.MaxInt32)
	if err == nil && id < 0 {
		err = web.Invalid("The address lacks the id of a broker.")
	}
	return int32(id), err
}

func findBroker(r *web.Request) (*watch.Snapshot, admin.Broker, error) {
	id, err := brokerID(r)
	if err != nil {
		return nil, admin.Broker{}, err
	}
	s, err := snapshot(r)
	if err != nil {
		return nil, admin.Broker{}, err
	}
	if i := slices.IndexFunc(s.Brokers, func(b admin.Broker) bool { return b.ID == id }); i >= 0 {
		return s, s.Brokers[i], nil
	}
	return nil, admin.Broker{}, web.NotFound("The cluster has no broker %d.", id)
}

func brokerTitle(id int32) string { return "Broker " + ui.ID(id) }

func brokerHeader(r *web.Request, s *watch.Snapshot, b admin.Broker) g.Node {
	where := cmp.Or(b.Address, "Not registered")
	if b.Rack != "" {
		where += ", rack " + b.Rack
	}
	tab := func(label, path string, needs ...web.Right) web.Tab {
		link := ui.Link{Label: label, URL: ui.URL(path, "id", ui.ID(b.ID)), Current: r.URL.Path == path}
		return web.Tab{Link: link, Needs: needs}
	}
	decommission := ui.ButtonLink(ui.Plain, "Decommission", ui.URL(decommissionPath, "broker", ui.ID(b.ID)))
	_, isSlow := s.FindSlow(b.ID)
	hasNotice := isSlow || b.Drain != "" // which has the button
	return g.Group{
		ui.PageHeader(ui.Header{
			Crumbs: crumbs(), Title: brokerTitle(b.ID), Subtitle: ui.Text(where),
			Badges:  []g.Node{stateBadge(b.State), renderDrainBadges(s, b)},
			Actions: []g.Node{g.If(!hasNotice, offerDrain(r, s, b)), offerMoves(r, decommission)},
		}),
		r.Tabs(tab("Status", web.BrokerPath),
			tab("Configuration", configPath, web.OnCluster(kmsg.ACLOperationDescribeConfigs))),
		g.If(b.State == admin.Silent && b.LeadsTo != "", ui.Notice(ui.Bad, "Its advertised address leads to "+b.LeadsTo)),
		RenderNotices(r, s, b),
	}
}

func brokerPage(r *web.Request) (web.Page, error) {
	s, b, err := findBroker(r)
	if err != nil {
		return web.Page{}, err
	}
	id, l, page := b.ID, loads(s)[b.ID], web.Page{Title: brokerTitle(b.ID)}
	outOfSync := ui.Stat{Label: "Out of sync", Value: ui.Number(l.outOfSync)}
	if l.outOfSync > l.spared {
		outOfSync.Tone = ui.Warn
	} else if l.spared > 0 {
		outOfSync.Note = "because it is drained"
	}
	replicas := ui.Stat{Label: "Replicas", Value: ui.Number(l.replicas)}
	if l.joining > 0 {
		replicas.Note = ui.Number(l.joining) + " joining"
	}
	dirs, disks := disksCard(r, b)
	page.Body = g.Group{
		ui.Live("summary", r.LinkWith(), refresh,
			brokerHeader(r, s, b),
			web.Incomplete("This is the last known state", s.Err),
			ui.Stats(
				ui.Stat{Label: "Leaders", Value: ui.Number(l.leaders), Note: "preferred for " + ui.Number(l.preferred)},
				replicas, outOfSync,
				ui.Stat{Label: "Logs", Value: describeLogSize(s, b)},
			)),
		g.If(r.May(web.OnCluster(kmsg.ACLOperationDescribe), web.OnCluster(kmsg.ACLOperationDescribeConfigs)),
			ui.Card("Safe to stop?", ui.Live("safe", ui.URL(safePath, "id", ui.ID(id)), safeRefresh),
				ui.Command(r.Command("safe-to-stop", ui.ID(id))))),
		ui.Live("storage", r.LinkWith(), refresh, disks, ui.Card("Replicas", replicasTable(r, s, id, dirs))),
	}
	return page, nil
}

func safeRegion(r *web.Request) (g.Node, error) {
	id, err := brokerID(r)
	if err != nil {
		return nil, err
	}
	identity := r.Identity
	return web.Cached(r, "brokers.safe "+ui.ID(id), time.Second, func(ctx context.Context, _ *client.Client) (g.Node, error) {
		c, err := identity.Open() // doctor changes its client's bootstrap servers
		if err != nil {
			return nil, err
		}
		defer c.Close()
		risks, err := doctor.StopRisks(ctx, c, id)
		if err != nil {
			return nil, web.Needs(err, "DESCRIBE and DESCRIBE_CONFIGS on the cluster and on all topics")
		}
		checked := h.P(h.Class("muted small"), g.Text("Checked at "), ui.Clock(time.Now()), g.Text(" "), ui.Zone())
		if len(risks) == 0 {
			return ui.Notice(ui.Good, "It can be stopped",
				h.P(g.Text("Every partition stays readable and writable, and the controllers keep a majority.")), checked), nil
		}
		return ui.Notice(ui.Warn, "It should not be stopped now",
			g.Map(risks, func(risk string) g.Node { return h.P(ui.Text(risk)) }), checked), nil
	})
}

func disksCard(r *web.Request, b admin.Broker) ([]dir, g.Node) {
	if !r.May(web.OnCluster(kmsg.ACLOperationDescribe)) {
		return nil, nil
	}
	if b.State != admin.Up {
		return nil, ui.Card("Disks", ui.Empty("Not available", "Only the broker itself can describe its disks."))
	}
	brief, cancel := r.Briefly()
	defer cancel()
	dirs, err := web.Cached(brief, "brokers.dirs "+ui.ID(b.ID), 2*refresh, func(ctx context.Context, c *client.Client) ([]dir, error) {
		return readDirs(ctx, c, b.ID, nil)
	})
	if err != nil && brief.Ctx.Err() != nil {
		return nil, ui.Card("Disks", ui.Loading("Loading…"))
	} else if err != nil {
		return nil, ui.Card("Disks", web.ErrorNode(err))
	}
	sum := func(d dir) (replicas int, bytes int64) {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				replicas, bytes = replicas+1, bytes+p.Size
			}
		}
		return replicas, bytes
	}
	var gr growth
	if mayReadForecasts(r) {
		gr, err = readGrowth(brief, b.ID, dirs)
	}
	fullIn := gr.renderFullIn
	if err != nil && brief.Ctx.Err() != nil { // a later refresh has it
		fullIn, err = func(dir) g.Node { return ui.Muted("…") }, nil
	}
	notices := g.Group{web.Incomplete("The forecast is not available", err), gr.renderNotices(dirs)}
	return dirs, append(notices, ui.Card("Disks", ui.Table[dir]{Noun: "log directories", Columns: []ui.Column[dir]{
		{Title: "Directory", Cell: func(d dir) g.Node { return h.Span(h.Class("mono"), ui.Name(d.Dir)) }},
		{Title: "State", Cell: dirBadge},
		{Title: "Replicas", Numeric: true, Cell: func(d dir) g.Node { n, _ := sum(d); return ui.Text(ui.Number(n)) }},
		{Title: "Logs", Numeric: true, Cell: func(d dir) g.Node { _, bytes := sum(d); return ui.Text(ui.Size(bytes)) }},
		{Title: "Free", Numeric: true, Cell: func(d dir) g.Node { return ui.Text(ui.SizeOrDash(d.UsableBytes)) }},
		{Title: "Full in", Cell: fullIn},
		{Title: "Disk used", Wide: true, Cell: usage},
	}}.Render(dirs)))
}

func dirBadge(d dir) g.Node {
	switch {
	case d.ErrorCode != 0:
		return h.Span(ui.Tooltip(client.Meaning(d.ErrorCode)), ui.Badge(ui.Bad, "Offline"))
	case d.IsCordoned:
		return ui.Badge(ui.Neutral, "Cordoned")
	}
	return ui.Badge(ui.Good, "Online")
}

func roleBadge(role admin.Role) g.Node {
	switch role {
	case admin.Leader:
		return ui.Badge(ui.Info, "Leader")
	case admin.InSync:
		return ui.Badge(ui.Neutral, "In sync")
	case admin.Lagging:
		return ui.Badge(ui.Warn, "Lagging")
	case watch.Spared:
		return ui.Badge(ui.Neutral, "Drained")
	case watch.Joining:
		return ui.Badge(ui.Info, "Joining")
	case admin.Unresponsive:
		return ui.Badge(ui.Warn, "Not responding")
	default:
		return ui.Badge(ui.Bad, "Offline")
	}
}

func replicasTable(r *web.Request, s *watch.Snapshot, id int32, dirs []dir) g.Node {
	type replica = *admin.Partition
	sizes := map[client.Partition]int64{}
	for _, d := range dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					sizes[client.Partition{Topic: t.Topic, Partition: p.Partition}] = p.Size
				}
			}
		}
	}
	var rows []replica
	for i := range s.Partitions {
		if slices.Contains(s.Partitions[i].Replicas, id) {
			rows = append(rows, &s.Partitions[i])
		}
	}
	name := func(p replica) string { return p.Name().String() }
	role := func(p replica) admin.Role { return s.DetailedRole(*p, id) }
	return ui.Table[replica]{
		URL: r.URL, Noun: "replicas", PageSize: 25, Search: name, RowID: name,
		Empty: ui.Empty("No replicas", "The broker has none of the topics that you may describe."),
		Columns: []ui.Column[replica]{
			{Title: "Partition", Cell: func(p replica) g.Node {
				return ui.NameLink(web.TopicURL(p.Topic)+"#partition-"+ui.ID(p.ID), name(p))
			}},
			{Title: "Role", Compare: ui.By(role), Cell: func(p replica) g.Node {
				return ui.Row(roleBadge(role(p)), g.If(s.IsLeaving(*p, id), ui.Badge(ui.Neutral, "Leaving")))
			}},
			{Title: "On brokers", Cell: func(p replica) g.Node { return ui.Text(cli.Join(p.Replicas, ", ")) }},
			{Title: "In sync", Cell: func(p replica) g.Node { return ui.Text(cli.Join(p.InSync, ", ")) }},
			{Title: "Size", Numeric: true, Compare: ui.By(func(p replica) int64 { return sizes[p.Name()] }), Cell: func(p replica) g.Node {
				if bytes, ok := sizes[p.Name()]; ok {
					return ui.Text(ui.Size(bytes))
				}
				return ui.None()
			}},
		},
	}.Render(rows)
}
