package groups

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

type watched struct {
	*group.Status
	lag      []ui.Point
	timesErr error // why some times are not measured

	isCommitting bool // without members
	blockages    []group.Blockage
	blockagesErr error
}

func watchGroup(r *web.Request, id string) (watched, error) {
	l, err := findGroup(r, id)
	if err != nil {
		return watched{}, err
	}
	commits, err := findCommitWatch(r, id)
	if err != nil {
		return watched{}, err
	}
	lags := web.State(r.Identity, func() *history { return &history{} })
	return web.Cached(r, "groups.group "+id, maxAge, func(ctx context.Context, c *client.Client) (watched, error) {
		c.Rights().SetGroupDenied(id, false) // the right may have been granted since
		s := group.Survey(ctx, c, []group.Listed{l}, brokerTimeout)[id]
		if s.MembersErr != nil {
			return watched{}, web.Needs(s.MembersErr, "DESCRIBE on group %s", id)
		}
		w := watched{Status: s, timesErr: measureTimes(ctx, r.Identity, c, statuses{id: s})}
		w.isCommitting = commits.observe(s, time.Now())
		if s.Lag() < 0 || s.LagErr != nil { // a partial sum would look like progress
			w.lag = lags.add(id)
			return w, nil
		}
		w.lag = lags.add(id, ui.Point{At: time.Now(), Value: float64(s.Lag())})
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		blockages, err := group.FindBlockages(ctx, c, s)
		w.blockages, w.blockagesErr = blockages[s.ID], err
		return w, nil
	})
}

func groupPage(r *web.Request) (web.Page, error) {
	id := r.Value("id")
	page := web.Page{Title: id}
	w, err := watchGroup(r, id)
	if err != nil {
		return page, err
	}
	content := g.Group{
		ui.PageHeader(ui.Header{
			Crumbs: []ui.Link{{Label: "Groups", URL: listPath}}, Title: id,
			Badges: []g.Node{ui.Badge(ui.Neutral, typeLabel(w.Listed)), stateBadge(w.State)}, Actions: actions(r, w.Status),
		}),
	}
	if w.Consumes() {
		content = append(content, stats(w.Status), web.Incomplete("The lag is incomplete", w.LagErr), uncommittedNotice(w.Status),
			lossNotice(w.Status), renderCommitting(w), renderBlockages(w), timesNotice(w.timesErr),
			offsetsCard(r, w.Status), lagChart(w))
	}
	page.Body = ui.Live("group", r.LinkWith(), refresh, content, ui.Card("Members", membersTable(r, w.Status).Render(w.Members)))
	return page, nil
}

func actions(r *web.Request, s *group.Status) []g.Node {
	reset := g.If(s.Consumes(), ui.ButtonLink(ui.Plain, "Reset offsets", link(resetPath, s.ID)))
	return []g.Node{
		r.Offer(reset, web.OnGroup(kmsg.ACLOperationRead, s.ID)),
		r.Offer(ui.PostButton(ui.Plain, "Delete", link(deletePath, s.ID)), web.OnGroup(kmsg.ACLOperationDelete, s.ID)),
	}
}

func stats(s *group.Status) g.Node {
	lag := ui.Stat{Label: "Lag", Value: lagText(s), Note: "records after the committed offsets"}
	if s.Kind() == group.ShareKind {
		lag.Note = "records not yet acknowledged"
	}
	members := ui.Stat{Label: "Members", Value: ui.Number(len(s.Members))}
	if s.Assignor != "" {
		members.Note = s.Assignor + " assignor"
	}
	topics := client.ByTopic(group.Sorted(s.Positions))
	age, deadline := timeStats(s)
	return ui.Stats(lag, age, deadline, members,
		ui.Stat{Label: "Partitions", Value: ui.Number(len(s.Positions)), Note: "of " + ui.Count(len(topics), "topic")})
}

func lossNotice(s *group.Status) g.Node {
	return g.If(s.Lost() > 0, ui.Notice(ui.Bad, "The group has lost "+ui.Count(s.Lost(), "unread record"),
		h.P(g.Text("They were deleted before it had read them. "),
			ui.Code("weir doctor"), g.Text(" says how to go on."))))
}

func renderCommitting(w watched) g.Node {
	return g.If(w.isCommitting, ui.Notice(ui.Warn, "The group has no members, but its offsets are moving",
		h.P(g.Text("A consumer that assigns itself partitions may be using it."))))
}

func renderBlockages(w watched) g.Node {
	notices := g.Map(w.blockages, func(b group.Blockage) g.Node {
		next := ui.ButtonLink(ui.Small, "Show the transactions", ui.URL("/transactions", "q", b.Name))
		if b.Link != "" {
			next = ui.ButtonLink(ui.Small, "Show the link", "/mirrors")
		}
		return ui.Notice(ui.Warn, "A transaction may be holding the group up", h.P(ui.Text(b.Explain())), next)
	})
	return g.Group{notices, web.Incomplete("It is unknown whether the group waits for a transaction", w.blockagesErr)}
}

// lostNote follows a lag.
func lostNote(lost int64) g.Node { return g.If(lost > 0, ui.Text(" ("+ui.Number(lost)+" lost)")) }

func uncommittedNotice(s *group.Status) g.Node {
	text, setting := uncommittedText(s), "auto.offset.reset"
	if s.Kind() == group.ShareKind {
		setting = "share.auto.offset.reset"
	}
	return g.If(text != "", ui.Notice(ui.Info, text,
		h.P(g.Text("The group has stored no offset there yet. Whether it reads these records depends on "), ui.Code(setting), g.Text("."))))
}

func lagChart(w watched) g.Node {
	if len(w.lag) == 0 {
		return nil
	}
	return ui.CardWith("Lag over time", ui.Muted("Sampled while this page is open"), ui.LineChart(ui.Chart{
		Label: "Lag over time", Unit: "records", Points: w.lag, Span: time.Minute, Gap: 5 * refresh,
	}))
}

func offsetsCard(r *web.Request, s *group.Status) g.Node {
	if s.OffsetsErr != nil {
		return ui.Card("Offsets", web.ErrorNode(web.Needs(s.OffsetsErr, "DESCRIBE on group %s", s.ID)))
	}
	owners := map[client.Partition][]group.Member{}
	for _, m := range s.Members {
		for _, p := range m.Assigned {
			owners[p] = append(owners[p], m)
		}
	}
	column := func(title string, value func(group.Position) int64) ui.Column[client.Partition] {
		of := func(p client.Partition) int64 { return value(s.Positions[p]) }
		return ui.Column[client.Partition]{
			Title: title, Numeric: true, Compare: ui.By(of), Cell: func(p client.Partition) g.Node { return number(of(p)) },
		}
	}
	lag := column("Lag", func(p group.Position) int64 { return max(p.Lag, p.Retained) })
	lag.Cell = func(p client.Partition) g.Node {
		if retained := s.Positions[p].Retained; retained > 0 {
			return ui.Muted("up to " + ui.Number(retained))
		}
		return g.Group{number(s.Positions[p].Lag), lostNote(s.Positions[p].Lost)}
	}
	offset := "Committed"
	if s.Kind() == group.ShareKind {
		offset = "Start offset"
	}
	return ui.Card("Offsets", ui.Table[client.Partition]{
		URL: r.URL, Noun: "partitions", Sort: "topic", PageSize: 25, Search: client.Partition.String, RowID: client.Partition.String,
		Empty: ui.Empty("No offsets", "The group has none for the topics that you may describe."),
		Columns: []ui.Column[client.Partition]{
			{Title: "Topic", Compare: client.Partition.Compare, Cell: func(p client.Partition) g.Node { return topicLink(p.Topic) }},
			{Title: "Partition", Numeric: true, Cell: func(p client.Partition) g.Node { return ui.Text(ui.ID(p.Partition)) }},
			column(offset, func(p group.Position) int64 { return p.Offset }),
			column("Log end", func(p group.Position) int64 { return p.End }),
			lag,
			{
				Title: ageTitle, Numeric: true, Cell: func(p client.Partition) g.Node { return ageCell(s.Times[p]) },
				Compare: ui.By(func(p client.Partition) int64 { return ageOrder(s.Times[p]) }),
			},
			{
				Title: deadlineTitle, Numeric: true,
				Cell:    func(p client.Partition) g.Node { return deadlineCell(s.Times[p]) },
				Compare: ui.By(func(p client.Partition) int64 { return deadlineOrder(s.Times[p]) }),
			},
			{Title: "Assigned to", Wide: true, Cell: func(p client.Partition) g.Node {
				return firstFew(owners[p], 2, func(m group.Member) g.Node { return h.Span(ui.Tooltip(m.ID), ui.Name(m.Client)) })
			}},
		},
	}.Render(group.Sorted(s.Positions)))
}

func membersTable(r *web.Request, s *group.Status) ui.Table[group.Member] {
	t := ui.Table[group.Member]{
		URL: r.URL, Prefix: "m-", Noun: "members", Sort: "client", PageSize: 25,
		Search: func(m group.Member) string { return m.ID + " " + m.Client + " " + m.Host },
		RowID:  func(m group.Member) string { return m.ID },
		Empty:  ui.Empty("No members", "A consumer that assigns itself partitions can commit without being one."),
		Columns: []ui.Column[group.Member]{
			{
				Title: "Client", Cell: func(m group.Member) g.Node { return ui.Name(m.Client) },
				Compare: func(a, b group.Member) int { return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.ID, b.ID)) },
			},
			{Title: "Member", Wide: true, Cell: memberCell},
			{
				Title: "Host", Compare: ui.By(func(m group.Member) string { return m.Host }),
				Cell: func(m group.Member) g.Node { return ui.Name(strings.TrimPrefix(m.Host, "/")) },
			},
		},
	}
	if s.Kind() == group.StreamsKind {
		t.Columns = append(t.Columns, ui.Column[group.Member]{Title: "Tasks", Wide: true, Cell: tasksCell})
	}
	if s.Consumes() {
		t.Columns = append(t.Columns, ui.Column[group.Member]{Title: "Assignment", Wide: true, Cell: assignmentCell})
	}
	return t
}

func memberCell(m group.Member) g.Node {
	id := h.Span(h.Class("mono small"), ui.Name(m.ID))
	if m.Instance == nil {
		return id
	}
	return g.Group{id, h.Div(ui.Muted("static: "), ui.Name(*m.Instance))}
}

const maxListed = 16 // partitions or tasks in a cell

func assignmentCell(m group.Member) g.Node {
	topics := client.ByTopic(m.Assigned)
	return firstFew(topics, 4, func(t group.Topic) g.Node {
		numbers := firstFew(t.Partitions, maxListed, func(n int32) g.Node { return g.Text(ui.ID(n)) })
		return g.Group{topicLink(t.Name), g.Text(" ["), numbers, g.Text("]")}
	})
}

func tasksCell(m group.Member) g.Node {
	line := func(role string, all []kmsg.TaskIDs) g.Node {
		var tasks []string
		for _, t := range all {
			for _, n := range t.Partitions {
				tasks = append(tasks, t.SubtopologyID+"_"+ui.ID(n))
			}
		}
		return g.If(len(tasks) > 0, h.Div(ui.Muted(role+": "), firstFew(tasks, maxListed, ui.Name)))
	}
	return g.Group{line("active", m.Tasks.ActiveTasks), line("standby", m.Tasks.StandbyTasks), line("warm-up", m.Tasks.WarmupTasks)}
}
