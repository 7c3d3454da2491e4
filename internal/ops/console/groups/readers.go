package groups

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	g "maragu.dev/gomponents"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/topics"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// readersRefresh is longer than that of other pages, because the offsets of all groups are read.
const readersRefresh = 5 * time.Second

// readersPage is the tab of a topic that lists its groups.
func readersPage(r *web.Request) (web.Page, error) {
	t, err := topics.Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return web.Page{}, err
	}
	return t.Page(r, r.Live("readers", readersPath+"?"+r.URL.Query().Encode(), readersRefresh, readersRegion)), nil
}

func readersRegion(r *web.Request) (g.Node, error) {
	topic := r.Value("name")
	if topic == "" {
		return nil, web.NotFound("The address does not name a topic.")
	}
	l, err := listGroups(r)
	if err != nil {
		return nil, err
	}
	all, err := web.Cached(r, "groups.readers "+topic, maxAge, func(ctx context.Context, c *client.Client) (statuses, error) {
		consumers := slices.DeleteFunc(slices.Clone(l.ordinary), func(l group.Listed) bool { return !l.Consumes() })
		all := group.SurveyTopic(ctx, c, consumers, topic, brokerTimeout)
		_ = measureTimes(ctx, r.Identity, c, all) // a group's own page says what is not measured
		return all, nil
	})
	if err != nil {
		return nil, err
	}
	l.incomplete = cmp.Or(l.incomplete, l.omitted)
	var rows []*group.Status
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if s := all[id]; len(s.Positions) > 0 {
			rows = append(rows, s)
		} else if !web.IsDenied(s.OffsetsErr) {
			l.incomplete = s.OffsetsErr
		}
	}
	return g.Group{web.Incomplete("Some groups may be missing", l.incomplete), ui.Card("", readersTable(r, topic).Render(rows))}, nil
}

func readersTable(r *web.Request, topic string) ui.Table[*group.Status] {
	type row = *group.Status
	id := func(s row) string { return s.ID }
	readers := func(s row) (n int) {
		for _, m := range s.Members {
			if slices.ContainsFunc(m.Assigned, func(p client.Partition) bool { return p.Topic == topic }) {
				n++
			}
		}
		return n
	}
	return ui.Table[row]{
		URL: &url.URL{Path: web.ReadersPath, RawQuery: r.URL.RawQuery}, Noun: "groups", Sort: "group", Search: id, RowID: id,
		Empty: ui.Empty("No group reads this topic",
			"A group appears when it is assigned a partition or commits an offset. Only those that you may describe are listed."),
		Columns: []ui.Column[row]{
			{Title: "Group", Compare: ui.By(id), Cell: func(s row) g.Node { return ui.NameLink(link(groupPath, s.ID), s.ID) }},
			{Title: "Type", Cell: func(s row) g.Node { return ui.Name(typeLabel(s.Listed)) }},
			{Title: "State", Compare: ui.By(func(s row) string { return s.State }), Cell: func(s row) g.Node { return stateBadge(s.State) }},
			{Title: "Members reading", Numeric: true, Compare: ui.By(readers), Cell: func(s row) g.Node {
				if s.MembersErr != nil {
					return membersCell(s)
				}
				return ui.Text(ui.Number(readers(s)))
			}},
			{Title: "Lag in this topic", Numeric: true, Compare: ui.By(row.Lag), Cell: lagCell},
		},
	}
}
