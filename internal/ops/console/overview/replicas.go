package overview

import (
	"net/url"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

const (
	mapRows      = 12
	maxNameRunes = 36 // two lines in the map, one in the timeline
	maxTiles     = 300
	roomyBrokers = 5 // up to so many columns have room for words beside the marks
)

// look is how a state is drawn: each has its own shape and word, not only its colour.
type look struct {
	class string
	word  string
	icon  ui.IconName
	help  string
}

var roleLooks = [...]look{
	admin.Leader:       {"leader", "Leader", "M3 12.5h10l1-7.5l-3.5 2.5l-2.5-4.5l-2.5 4.5l-3.5-2.5z", "takes the writes"},
	admin.InSync:       {"in-sync", "In sync", ui.IconCheck, "has every committed record"},
	admin.Lagging:      {"lagging", "Lagging", "M8 3.5v4.5l3 2", "its broker is up, but it is not in the ISR"},
	admin.Unresponsive: {"silent", "No response", "M5.5 6a2.5 2.5 0 1 1 3.5 2.3q-1 .5-1 1.5M8 12.5v.1", "its broker is not fenced yet"},
	admin.Offline:      {"offline", "Offline", "M4.5 4.5l7 7M11.5 4.5l-7 7", "its broker or its disk is down"},
	watch.Spared:       {"spared", "Drained", "M6 4.5v7M10 4.5v7", "it keeps copying, but no write waits for it"},
	watch.Joining:      {"joining", "Joining", "M8 3.5v9M3.5 8h9", "a move adds it, and it is still copying"},
}

var leavingLook = look{"leaving", "Leaving", "M3.5 8h9", "a move removes it once the new replicas are in sync"}

var healthLooks = [...]look{
	admin.Healthy:         {class: "healthy", word: "healthy"},
	admin.Reassigning:     {class: "moving", word: "moving"},
	admin.UnderReplicated: {class: "degraded", word: "under-replicated"},
	admin.BelowMinISR:     {class: "degraded", word: "below min ISR"},
	admin.LeaderSilent:    {class: "unavailable", word: "leader silent"},
	admin.Leaderless:      {class: "unavailable", word: "no leader"},
}

func (c *cluster) replicaMap(r *web.Request) g.Node {
	table := ui.Table[row]{
		URL: &url.URL{Path: "/", RawQuery: r.URL.RawQuery}, Noun: "partitions", PageSize: mapRows,
		Search: func(p row) string { return p.Name().String() },
	}
	sorted := slices.Clone(c.rows)
	slices.SortStableFunc(sorted, byHealth)
	view := table.Select(sorted)
	class := "map"
	if len(c.Brokers) > roomyBrokers {
		class += " dense"
	}
	body := h.Div(h.Class("table-scroll"), h.Table(h.ID("map"), h.Class(class), h.Aria("label", "Replicas by broker"),
		h.THead(h.Tr(
			h.Th(g.Attr("scope", "col"), g.Text("Partition"), h.Span(h.Class("map-note"), g.Text("unhealthy first"))),
			g.Map(c.Brokers, func(b admin.Broker) g.Node { return c.brokerHeading(r, b) }),
		)),
		h.TBody(g.Map(view.Rows, c.partitionRow)),
	))
	if len(c.rows) == 0 {
		return ui.Card("Replicas", h.Div(h.Class("table"), body),
			ui.Empty("No partitions", "The replicas of the topics that you may describe appear here.",
				g.If(!r.ReadOnly, ui.ButtonLink(ui.Plain, "Go to topics", "/topics"))))
	}
	return ui.CardWith("Replicas", c.legend(), g.If(len(c.rows) > mapRows, c.tiles()), table.Wrap(view, body))
}

func (c *cluster) legend() g.Node {
	looks := slices.Clone(roleLooks[admin.Leader:watch.Spared])
	if c.drained > 0 {
		looks = append(looks, roleLooks[watch.Spared])
	}
	if len(c.Reassignments) > 0 {
		looks = append(looks, roleLooks[watch.Joining], leavingLook)
	}
	return h.Ul(h.Class("map-legend"), g.Map(looks, func(l look) g.Node {
		return h.Li(ui.Tooltip(l.word+": "+l.help), h.Span(h.Class("mark "+l.class), ui.Icon(l.icon)), g.Text(l.word))
	}))
}

func (c *cluster) brokerHeading(r *web.Request, b admin.Broker) g.Node {
	counts := c.roles[b.ID]
	state, summary, size := "up", ui.Number(counts[admin.Leader]), ""
	_, isSlow := c.FindSlow(b.ID)
	switch {
	case b.State == admin.Down:
		state, summary = "down", "down"
	case b.State == admin.Silent && b.LeadsTo != "":
		state, summary = "silent", "wrong address"
	case b.State == admin.Silent:
		state, summary = "silent", "no response"
	case b.Drain != "":
		state, summary = "drained", "drained"
	case isSlow:
		state, summary = "slow", "slow"
	case b.Bytes >= 0:
		size = " · " + ui.Size(b.Bytes)
	}
	where := b.Address
	if b.Rack != "" {
		where += ", rack " + b.Rack
	}
	return h.Th(h.ID("broker-"+ui.ID(b.ID)), g.Attr("scope", "col"), h.Class("map-broker"), h.Data("state", state),
		h.A(h.Href(web.BrokerURL(b.ID)), ui.Tooltip(where), h.Span(g.Text("Broker ")), g.Text(ui.ID(b.ID))),
		h.Span(h.Class("map-note"), g.If(state == "up", h.Span(h.Class("map-leads"), g.Text("leads "))),
			g.Text(summary), h.Span(h.Class("map-size"), g.Text(size))),
		counts.bar(),
		demoButtons(r, b.ID),
	)
}

// bar shows the states of all of a broker's replicas, of which the map lists only a page.
func (counts *roleCounts) bar() g.Node {
	total, label := 0, "Replicas:"
	var parts g.Group
	for role, n := range counts {
		if n > 0 {
			parts = append(parts, g.El("rect", h.Class(roleLooks[role].class), g.Attr("x", ui.ID(total)), h.Width(ui.ID(n)), h.Height("1")))
			label += " " + roleLooks[role].word + " " + ui.Number(n) + "."
			total += n
		}
	}
	if total == 0 {
		label += " none"
	}
	return h.SVG(h.Class("map-share"), h.Role("img"), g.Attr("viewBox", "0 0 "+ui.ID(max(total, 1))+" 1"),
		g.Attr("preserveAspectRatio", "none"), h.TitleEl(g.Text(label)), parts)
}

// partitionRow draws the replicas as marks, with a line from the leader to each follower that it can reach.
func (c *cluster) partitionRow(p row) g.Node {
	roles := make([]admin.Role, len(c.Brokers))
	for i, b := range c.Brokers {
		roles[i] = c.DetailedRole(*p.Partition, b.ID)
	}
	leader := slices.Index(roles, admin.Leader)
	first, last := leader, leader
	for i, role := range roles {
		follows := role == admin.InSync || role == admin.Lagging || role == watch.Spared || role == watch.Joining
		if leader >= 0 && follows {
			first, last = min(first, i), max(last, i)
		}
	}
	cells := make(g.Group, len(roles))
	for i, role := range roles {
		class := "map-cell"
		if i > first && i <= last {
			class += " from-left"
		}
		if i >= first && i < last {
			class += " to-right"
		}
		l := chooseLook(role, c.IsLeaving(*p.Partition, c.Brokers[i].ID))
		cells[i] = h.Td(h.Class(class), g.If(role != admin.NoReplica,
			h.Span(h.Class(l.class+" mark"), ui.Tooltip(l.word+": "+l.help), ui.Icon(l.icon), h.Span(g.Text(l.word)))))
	}
	note := ""
	if p.health >= admin.BelowMinISR || p.health == admin.Reassigning {
		note = healthLooks[p.health].word
	} else if p.Rate > 0 {
		note = ui.Compact(p.Rate) + "/s"
	}
	name := p.Name().String()
	return h.Tr(h.ID("map-"+url.QueryEscape(name)), h.Class(healthLooks[p.health].class), h.Data("leader", ui.ID(p.Leader)),
		g.If(p.Rate > 0, h.Data("flowing", "")),
		h.Th(g.Attr("scope", "row"), h.Div(
			h.A(h.Href(web.PartitionURL(p.Topic, p.ID)), ui.Tooltip(name), ui.ShortName(name, maxNameRunes)),
			h.Span(h.Class("map-note"), g.Text(note)),
		)),
		cells,
	)
}

// chooseLook keeps the look of a leaving replica that leads or has a fault, because that matters more.
func chooseLook(role admin.Role, isLeaving bool) look {
	l := roleLooks[role]
	switch {
	case isLeaving && role == admin.InSync:
		return leavingLook
	case isLeaving:
		l.word += ", leaving"
	}
	return l
}

// tiles shows all partitions at once, in order of name. A tile stands for the worst of its partitions, and links to it.
// The map holds the same links, so the keyboard skips the tiles.
func (c *cluster) tiles() g.Node {
	each := (len(c.rows) + maxTiles - 1) / maxTiles
	var tiles g.Group
	for rows := range slices.Chunk(c.rows, each) {
		worst := slices.MinFunc(rows, byHealth)
		label := worst.Name().String() + ": " + healthLooks[worst.health].word
		if len(rows) > 1 {
			label = rows[0].Name().String() + " to " + rows[len(rows)-1].Name().String() + "; " + label
		}
		tiles = append(tiles,
			h.A(h.Class(healthLooks[worst.health].class), h.Href(web.PartitionURL(worst.Topic, worst.ID)), h.TabIndex("-1"), ui.Tooltip(label)))
	}
	key := func(health admin.Health, n int, word string) g.Node {
		return g.If(n > 0, h.Span(h.Span(h.Class("tile "+healthLooks[health].class)), g.Text(ui.Number(n)+" "+word)))
	}
	return h.Div(h.Class("tiles"),
		h.Div(h.Aria("hidden", "true"), tiles),
		h.P(
			key(admin.Leaderless, c.unavailable(), "unavailable"),
			key(admin.UnderReplicated, c.underReplicated(), "under-replicated"),
			key(admin.Reassigning, c.health[admin.Reassigning], "moving"),
			key(admin.Healthy, c.health[admin.Healthy], "healthy"),
			h.Span(g.Text("One tile: "+ui.Count(each, "partition"))),
		),
	)
}
