package groups

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

type statuses map[string]*group.Status

func listPage(r *web.Request) (web.Page, error) {
	var placeholder []g.Node
	brief, cancel := r.Briefly()
	defer cancel()
	if l, err := listGroups(brief); err == nil { // otherwise the region reports the error
		placeholder = append(placeholder, ui.Card("", listTable(r, nil, nil).Render(ofType(r, l))))
	}
	return web.Page{Title: "Groups", Body: g.Group{
		ui.PageHeader(ui.Header{Title: "Groups"}),
		brief.Live("groups", tablePath+"?"+r.URL.Query().Encode(), refresh, listRegion, placeholder...),
	}}, nil
}

// listRegion reads members and lag for the visible groups only, unless the order depends on them.
func listRegion(r *web.Request) (g.Node, error) {
	l, err := listGroups(r)
	if err != nil {
		return nil, err
	}
	rows := ofType(r, l)
	wanted := rows
	order := strings.TrimPrefix(r.Value("sort"), "-")
	topics, err := readTopics(r, rows)
	if err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"members", "lag", "behind", "loses-records-in"}, order) {
		wanted = listTable(r, nil, topics.byGroup).Select(rows).Rows
	}
	all, err := surveyGroups(r, wanted)
	if err != nil {
		return nil, err
	}
	return g.Group{
		web.Incomplete("Some groups may be missing", l.incomplete),
		web.Incomplete("There are too many groups to show", l.omitted),
		web.Incomplete("The filter may miss the topics of some groups", topics.incomplete),
		ui.Card("", listTable(r, all, topics.byGroup).Render(rows)),
	}, nil
}

// topicNames are what the filter searches besides a group's id and state.
type topicNames struct {
	byGroup    map[string]string
	incomplete error
}

// readTopics reads nothing without a filter, because it needs the offsets of all groups.
func readTopics(r *web.Request, rows []group.Listed) (topicNames, error) {
	if strings.TrimSpace(r.Value("q")) == "" {
		return topicNames{}, nil
	}
	read := func(ctx context.Context, c *client.Client) (topicNames, error) {
		names := topicNames{byGroup: map[string]string{}}
		for id, s := range group.Survey(ctx, c, rows, brokerTimeout) {
			for _, t := range client.ByTopic(group.Sorted(s.Positions)) {
				names.byGroup[id] += " " + t.Name
			}
			if !web.IsDenied(s.OffsetsErr) {
				names.incomplete = cmp.Or(names.incomplete, s.OffsetsErr)
			}
		}
		return names, nil
	}
	return web.Cached(r, "groups.topics "+r.Value("type"), readersRefresh, read)
}

func surveyGroups(r *web.Request, wanted []group.Listed) (statuses, error) {
	key := fmt.Sprintf("groups.survey %x", sha256.Sum256(fmt.Appendf(nil, "%q", wanted)))
	return web.Cached(r, key, maxAge, func(ctx context.Context, c *client.Client) (statuses, error) {
		all := group.Survey(ctx, c, wanted, brokerTimeout)
		_ = measureTimes(ctx, r.Identity, c, all) // a group's own page says why a time is not measured
		return all, nil
	})
}

func ofType(r *web.Request, l listing) []group.Listed {
	kind := group.Kind(r.Value("type"))
	isOther := func(l group.Listed) bool { return kind != "" && l.Kind() != kind }
	return slices.DeleteFunc(slices.Clone(l.ordinary), isOther)
}

func listTable(r *web.Request, all statuses, topics map[string]string) ui.Table[group.Listed] {
	cell := func(show func(*group.Status) g.Node) func(group.Listed) g.Node {
		return func(l group.Listed) g.Node {
			if s := all[l.ID]; s != nil {
				return show(s)
			}
			return ui.Muted("…")
		}
	}
	members, lags := map[string]int{}, map[string]int64{}
	times := map[string]lag.Times{}
	for id, s := range all {
		members[id], lags[id], times[id] = len(s.Members), s.Lag(), s.WorstTimes()
	}
	types := []ui.Option{{Label: "All types"}}
	for _, kind := range []group.Kind{group.ClassicKind, group.ConsumerKind, group.ShareKind, group.StreamsKind} {
		types = append(types, ui.Option{Value: string(kind), Label: group.Title(string(kind))})
	}
	return ui.Table[group.Listed]{
		URL: &url.URL{Path: listPath, RawQuery: r.URL.RawQuery}, Noun: "groups", Sort: "group",
		Search: func(l group.Listed) string { return l.ID + " " + l.State + topics[l.ID] },
		RowID:  func(l group.Listed) string { return l.ID },
		Params: []string{"type"},
		Filters: h.Select(h.Class("group-type"), h.Name("type"), h.Aria("label", "Type"), g.Map(types, func(o ui.Option) g.Node {
			return h.Option(h.Value(o.Value), g.If(o.Value == r.Value("type"), h.Selected()), ui.Text(o.Label))
		})),
		Empty: ui.Empty("No groups",
			"A group appears when a consumer joins it or commits an offset. Only those that you may describe are listed."),
		Columns: []ui.Column[group.Listed]{
			{
				Title: "Group", Compare: ui.By(func(l group.Listed) string { return l.ID }),
				Cell: func(l group.Listed) g.Node { return ui.NameLink(link(groupPath, l.ID), l.ID) },
			},
			{Title: "Type", Compare: ui.By(typeLabel), Cell: func(l group.Listed) g.Node { return ui.Name(typeLabel(l)) }},
			{
				Title: "State", Compare: ui.By(func(l group.Listed) string { return l.State }),
				Cell: func(l group.Listed) g.Node { return stateBadge(l.State) },
			},
			{Title: "Topics", Wide: true, Cell: cell(topicsCell)},
			{Title: "Members", Numeric: true, Compare: ui.By(func(l group.Listed) int { return members[l.ID] }), Cell: cell(membersCell)},
			{Title: "Lag", Numeric: true, Compare: ui.By(func(l group.Listed) int64 { return lags[l.ID] }), Cell: cell(lagCell)},
			{
				Title: ageTitle, Numeric: true, Cell: cell(groupCell(ageCell)),
				Compare: ui.By(func(l group.Listed) int64 { return ageOrder(times[l.ID]) }),
			},
			{
				Title: deadlineTitle, Numeric: true, Cell: cell(groupCell(deadlineCell)),
				Compare: ui.By(func(l group.Listed) int64 { return deadlineOrder(times[l.ID]) }),
			},
		},
	}
}

func topicsCell(s *group.Status) g.Node {
	return firstFew(client.ByTopic(group.Sorted(s.Positions)), 2, func(t group.Topic) g.Node { return ui.Name(t.Name) })
}

func membersCell(s *group.Status) g.Node {
	if s.MembersErr != nil {
		return h.Span(ui.Tooltip(s.MembersErr.Error()), ui.Muted("unknown"))
	}
	return ui.Text(ui.Number(len(s.Members)))
}

func lagCell(s *group.Status) g.Node {
	text := g.Group{ui.Text(lagText(s)), lostNote(s.Lost())}
	for _, err := range []error{s.OffsetsErr, s.LagErr} {
		if err != nil {
			return h.Span(ui.Tooltip(err.Error()), ui.Muted(lagText(s)), lostNote(s.Lost()))
		}
	}
	if note := uncommittedText(s); note != "" {
		return h.Span(ui.Tooltip(note), text)
	}
	return text
}
