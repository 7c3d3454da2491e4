package clients

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

type column = ui.Column[*load.Row]

func newNumberColumn[T any](title string, value func(T) float64, format func(float64) string) ui.Column[T] {
	cell := func(row T) g.Node { return ui.Text(format(value(row))) }
	return ui.Column[T]{Title: title, Numeric: true, Compare: ui.By(value), Cell: cell}
}

func formatBytes(perSecond float64) string { return ui.Size(int64(perSecond)) }

func showRows(r *web.Request, address *url.URL, by load.By, m measurement) g.Node {
	rows := m.Group(by)
	applied := waste.NewQuotaIndex(m.quotas)
	columns := append(listNameColumns(by),
		newNumberColumn("Conns", func(r *load.Row) float64 { return float64(r.Connections) }, ui.Compact),
		newNumberColumn("Req/s", func(r *load.Row) float64 { return r.Now.Requests }, ui.Compact),
		newNumberColumn("Busy", func(r *load.Row) float64 { return r.Now.Busy }, load.FormatBusy),
		newNumberColumn("In/s", func(r *load.Row) float64 { return r.Now.BytesIn }, formatBytes),
		newNumberColumn("Out/s", func(r *load.Row) float64 { return r.Now.BytesOut }, formatBytes),
		column{Title: "Errors/s", Numeric: true, Compare: ui.By(readErrorRate), Cell: showErrors},
		column{Title: "Change", Cell: showChange},
		column{Title: "Mostly", Cell: func(r *load.Row) g.Node { return ui.EscapedName(r.DescribeMostly()) }},
		column{Title: "Quota", Cell: func(row *load.Row) g.Node {
			if m.quotasErr != nil {
				return h.Span(ui.Tooltip("The quotas could not be read"), ui.Muted("?"))
			}
			return showLimits(findLimits(applied, row, by))
		}},
		column{Cell: func(row *load.Row) g.Node {
			q, canLimit := proposeQuota(row, by, rows)
			limits := findLimits(applied, row, by)
			if _, isLimited := limits[q.Key]; !isLimited && len(limits) > 0 {
				q.Key = slices.Min(slices.Collect(maps.Keys(limits)))
			}
			q.Value = limits[q.Key]
			return g.If(canLimit, offerQuota(r, "Limit", q))
		}},
	)
	return ui.Table[*load.Row]{
		URL: address, Noun: "clients", Columns: columns, PageSize: 25,
		RowID: func(r *load.Row) string { return fmt.Sprintf("%q %t %t", listNames(r.Source), r.ManyIDs, r.ManyUsers) },
		Search: func(r *load.Row) string {
			words := slices.Concat(listNames(r.Source), r.Addresses, r.Libraries)
			return strings.Join(append(words, r.DescribeMostly()), " ")
		},
	}.Render(rows)
}

// findLimits returns the quotas that apply to a row, by key. For a user, they are those that name no client id.
func findLimits(applied waste.QuotaIndex, row *load.Row, by load.By) map[string]float64 {
	c := row.Client
	switch {
	case row.Kind == traffic.Node:
		return nil
	case by == load.ByAddress:
		return applied.FindForAddress(row.Address)
	case by == load.ByUser:
		c.ManyIDs = true
	}
	return applied.FindForClient(c)
}

func showLimits(limits map[string]float64) g.Node {
	if len(limits) == 0 {
		return ui.None()
	}
	return g.Map(slices.Sorted(maps.Keys(limits)), func(key string) g.Node {
		return h.Div(ui.Tooltip(key+", on each broker"), ui.Badge(ui.Info, admin.FormatLimit(key, limits[key])))
	})
}

func readErrorRate(r *load.Row) float64 { return r.Now.Errors }

func showErrors(r *load.Row) g.Node {
	return g.Group{ui.Text(ui.Compact(r.Now.Errors)), h.Div(ui.Muted(r.DescribeError()))}
}

func listNames(s traffic.Source) []string { return []string{s.User, s.ID, s.Address, string(s.Kind)} }

func listNameColumns(by load.By) []column {
	first := func(title string, name func(*load.Row) string) column {
		return column{Title: title, Compare: ui.By(name), Cell: func(r *load.Row) g.Node {
			if by == load.ByClient {
				return g.Group{ui.EscapedName(name(r)), h.Div(ui.Muted(load.Summarize(r.Libraries)))}
			}
			nodes := g.If(r.Kind == traffic.Node, ui.Muted(" "+load.DescribeID(r.Client)))
			return g.Group{ui.EscapedName(name(r)), nodes}
		}}
	}
	user := func(r *load.Row) string { return load.DescribeUser(r.Client) }
	addresses := column{Title: "Address", Cell: func(r *load.Row) g.Node {
		return h.Span(ui.Tooltip(strings.Join(r.Addresses, ", ")), ui.Text(load.Summarize(r.Addresses)))
	}}
	switch by {
	case load.ByUser:
		return []column{first("User", user), addresses}
	case load.ByAddress:
		return []column{first("Address", func(r *load.Row) string { return r.Address })}
	}
	return []column{
		first("Client id", func(r *load.Row) string { return load.DescribeID(r.Client) }),
		{Title: "User", Compare: ui.By(user), Cell: func(r *load.Row) g.Node { return ui.EscapedName(user(r)) }},
		addresses,
	}
}

func showChange(r *load.Row) g.Node {
	if !r.HasBefore {
		return h.Span(ui.Tooltip("Its past is not known"), ui.Muted("?"))
	}
	if change := r.DescribeChange(); change != "" {
		return ui.Badge(ui.Info, change)
	}
	return ui.None()
}

// proposeQuota returns a quota without a value for exactly the row, or false if none can name it, or if it would limit
// nodes or every client.
func proposeQuota(r *load.Row, by load.By, all []*load.Row) (waste.Fix, bool) {
	q := waste.Fix{User: r.User, ClientID: r.ID, Key: waste.RequestKey}
	switch api := r.FindMainAPI(); {
	case api == "Produce":
		q.Key = "producer_byte_rate"
	case (api == "Fetch" || api == "ShareFetch") && r.Now.Read > 0:
		q.Key = "consumer_byte_rate"
	}
	switch {
	case r.Kind == traffic.Node:
		return q, false
	case by == load.ByAddress:
		isNodeThere := func(other *load.Row) bool { return other.Kind == traffic.Node && other.Address == r.Address }
		q = waste.Fix{IP: r.Address, Key: waste.ConnectionKey}
		return q, waste.IsRemote(r.Address) && !slices.ContainsFunc(all, isNodeThere)
	case by == load.ByUser:
		return q, waste.CanName(r.User) && r.User != waste.Anonymous
	}
	return q, waste.CanName(r.User) && waste.CanName(r.ID)
}

func newTopicTable(address *url.URL) ui.Table[*load.TopicRow] {
	name := func(r *load.TopicRow) string { return r.Topic }
	return ui.Table[*load.TopicRow]{
		URL: address, Noun: "topics", Search: name, RowID: name, PageSize: 25,
		Empty: ui.Empty("No traffic", "No client writes or reads a topic that you may describe."),
		Columns: []ui.Column[*load.TopicRow]{
			{Title: "Topic", Compare: ui.By(name), Cell: func(r *load.TopicRow) g.Node {
				return ui.NameLink(web.TopicURL(r.Topic), r.Topic)
			}},
			newNumberColumn("In/s", func(r *load.TopicRow) float64 { return r.Written }, formatBytes),
			newNumberColumn("Out/s", func(r *load.TopicRow) float64 { return r.Read }, formatBytes),
			{Title: "Mostly by", Cell: func(r *load.TopicRow) g.Node {
				if r.Main == nil {
					return ui.None()
				}
				return ui.EscapedName(waste.DescribeClient(*r.Main))
			}},
		},
	}
}
