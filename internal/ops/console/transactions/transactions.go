// Package transactions is the console's page about open and hanging transactions, and the two ways to abort one.
package transactions

import (
	"context"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	pagePath         = "/transactions"
	openPath         = "/transactions/open"
	hangingPath      = "/transactions/hanging"
	abortPath        = "/transactions/abort"
	abortHangingPath = "/transactions/abort-hanging"

	openRefresh    = 2 * time.Second
	hangingRefresh = 30 * time.Second // the scan reads the producers of every partition
	brokerTimeout  = 3 * time.Second
)

// Register adds the page.
func Register(r *web.Router) {
	r.Page(pagePath, page)
	r.Region(openPath, openRegion)
	r.Region(hangingPath, hangingRegion)
	r.Change(abortPath, nil, planAbort)
	r.Change(abortHangingPath, nil, planAbortHanging)
}

func page(r *web.Request) (web.Page, error) {
	query := "?" + r.URL.Query().Encode()
	brief, cancel := r.Briefly()
	defer cancel()
	return web.Page{Title: "Transactions", Body: g.Group{
		ui.PageHeader(ui.Header{
			Title:    "Transactions",
			Subtitle: g.Text("Consumers that read only committed records cannot get past the start of an open transaction."),
		}),
		ui.Card("Open", brief.Live("open", openPath+query, openRefresh, openRegion)),
		ui.CardWith("Hanging", ui.Muted("Open on a partition, but no coordinator will end it"),
			brief.Live("hanging", hangingPath+query, hangingRefresh, hangingRegion)),
	}}, nil
}

// found is what the brokers that responded have returned.
type found[T any] struct {
	rows       []T
	incomplete error
}

func partial[T any](rows []T, err error) (found[T], error) {
	if len(rows) == 0 {
		return found[T]{}, err
	}
	return found[T]{rows, err}, nil
}

func pageURL(r *web.Request) *url.URL { return &url.URL{Path: pagePath, RawQuery: r.URL.RawQuery} }

func abortButton(r *web.Request, action string) g.Node {
	return r.Offer(ui.PostButton(ui.Small, "Abort", action))
}

// mayAbortHanging needs DESCRIBE to verify that a transaction hangs, and either right that allows writing a marker.
func mayAbortHanging(r *web.Request) bool {
	return r.May(web.OnCluster(kmsg.ACLOperationDescribe)) &&
		(r.May(web.OnCluster(kmsg.ACLOperationAlter)) || r.May(web.OnCluster(kmsg.ACLOperationClusterAction)))
}

func openRegion(r *web.Request) (g.Node, error) {
	open, err := web.Cached(r, "transactions.open", openRefresh*3/4, func(ctx context.Context, c *client.Client) (found[txn.Open], error) {
		return partial(txn.ListOpen(ctx, c, brokerTimeout))
	})
	if err != nil {
		return nil, err
	}
	now := time.Now()
	age := func(o txn.Open) time.Duration { return max(0, now.Sub(o.Started)) }
	id := func(o txn.Open) string { return o.ID }
	return g.Group{web.Incomplete("Some transactions may be missing", open.incomplete), ui.Table[txn.Open]{
		URL: pageURL(r), Noun: "transactions", Sort: "-open-for", PageSize: 25, RowID: id,
		Search: func(o txn.Open) string { return o.ID + " " + o.State + " " + cli.Join(o.Partitions, " ") },
		Empty: ui.Empty("No open transactions", "Only transactional ids that you may describe are listed. "+
			"The transactions in a mirror belong to its source, and are shown under Mirrors."),
		Columns: []ui.Column[txn.Open]{
			{Title: "Transactional id", Compare: ui.By(id), Cell: func(o txn.Open) g.Node { return ui.Name(o.ID) }},
			{Title: "State", Cell: func(o txn.Open) g.Node { return ui.Badge(ui.Info, o.State) }},
			{Title: "Partitions", Wide: true, Cell: func(o txn.Open) g.Node { return partitions(o, 3) }},
			{Title: "Producer", Numeric: true, Cell: func(o txn.Open) g.Node { return ui.Text(ui.ID(o.ProducerID)) }},
			{Title: "Open for", Numeric: true, Compare: ui.By(age), Cell: func(o txn.Open) g.Node { return ui.Text(ui.Duration(age(o))) }},
			{Title: "Timeout", Numeric: true, Cell: func(o txn.Open) g.Node { return ui.Text(ui.Duration(o.Timeout)) }},
			{Cell: func(o txn.Open) g.Node {
				return g.If(o.State == txn.Ongoing, abortButton(r, ui.URL(abortPath, "id", o.ID)))
			}},
		},
	}.Render(open.rows)}, nil
}

func partitions(o txn.Open, limit int) g.Node {
	if len(o.Partitions) == 0 {
		return ui.None()
	}
	more := len(o.Partitions) - limit
	return g.Group{
		h.Span(h.Class("wrap"), ui.Text(cli.Join(o.Partitions[:min(limit, len(o.Partitions))], ", "))),
		g.If(more > 0, ui.Muted(" and "+ui.Number(more)+" more")),
	}
}

func hangingRegion(r *web.Request) (g.Node, error) {
	rights := r.Identity.Rights()
	scan := func(ctx context.Context, c *client.Client) (found[txn.Hanging], error) {
		unreadable := func(topic string) bool { return rights.Lacks(ctx, web.OnTopic(kmsg.ACLOperationRead, topic)) }
		return partial(txn.ScanHanging(ctx, c, unreadable))
	}
	hanging, err := web.Cached(r, "transactions.hanging", hangingRefresh/3, scan)
	if err != nil {
		return nil, web.Needs(err, "READ on all topics")
	}
	now := time.Now()
	return g.Group{web.Incomplete("Some partitions were not examined", hanging.incomplete), ui.Table[txn.Hanging]{
		URL: pageURL(r), Prefix: "h-", Noun: "hanging transactions", PageSize: 25,
		Empty: ui.Empty("No hanging transactions", "Checked: those in topics that you may read, "+
			"whose last record is older than "+ui.Duration(txn.DefaultMaxTimeout)+"."),
		Columns: []ui.Column[txn.Hanging]{
			{Title: "Partition", Cell: func(t txn.Hanging) g.Node {
				return ui.NameLink(web.TopicURL(t.Topic), t.Partition.String())
			}},
			{Title: "Last record", Cell: func(t txn.Hanging) g.Node { return ui.Ago(time.UnixMilli(t.LastTimestamp), now) }},
			{Title: "Producer", Numeric: true, Cell: func(t txn.Hanging) g.Node { return ui.Text(ui.ID(t.ProducerID)) }},
			{Title: "Start offset", Numeric: true, Cell: func(t txn.Hanging) g.Node { return ui.Text(ui.Number(t.CurrentTxnStartOffset)) }},
			{Cell: func(t txn.Hanging) g.Node {
				if !mayAbortHanging(r) {
					return nil
				}
				return abortButton(r, ui.URL(abortHangingPath,
					"topic", t.Topic, "partition", ui.ID(t.Partition.Partition), "offset", ui.ID(t.CurrentTxnStartOffset)))
			}},
		},
	}.Render(hanging.rows)}, nil
}
