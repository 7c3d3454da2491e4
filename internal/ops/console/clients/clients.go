// Package clients is the console's page about who causes the load. It has the table of weir top, and links to the form
// for a quota.
package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/waste"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	pagePath  = "/clients"
	tablePath = "/clients/table"

	refresh  = 3 * time.Second
	maxLoops = 3 // that get a notice
)

// Register adds the page.
func Register(rt *web.Router) {
	rt.Page(pagePath, showPage)
	rt.Region(tablePath, showTable)
	rt.ShowSection(pagePath, func(r *web.Request) bool { return r.May(getReadRight()) })
}

func getReadRight() web.Right { return web.OnCluster(kmsg.ACLOperationDescribeConfigs) }

func parseGrouping(r *web.Request) (load.By, error) {
	by := cmp.Or(load.By(r.Value("view")), load.ByClient)
	if !slices.Contains(load.ListGroupings(), by) {
		return "", web.Invalid("The view must be client, user, address or topic, not %.40q.", by)
	}
	return by, nil
}

func showPage(r *web.Request) (web.Page, error) {
	current, err := parseGrouping(r)
	if err != nil {
		return web.Page{}, err
	}
	var tabs []ui.Link
	for _, by := range load.ListGroupings() {
		name := string(by)
		tabs = append(tabs, ui.Link{Label: "By " + name, URL: ui.URL(pagePath, "view", name), Current: by == current})
	}
	return web.Page{Title: "Clients", Body: g.Group{
		ui.PageHeader(ui.Header{
			Title: "Clients",
			Subtitle: g.Text("Averages of the last 10 to 15 seconds, on all brokers. " +
				"Busy is the brokers' time, in percent of one thread."),
		}),
		ui.Tabs(tabs...),
		ui.Card("", r.Live("load", tablePath+"?"+r.URL.Query().Encode(), refresh, showTable)),
	}}, nil
}

type measurement struct {
	load.Load
	loops     []waste.Loop
	quotas    []admin.Quota
	quotasErr error // why they are unknown
}

func measure(ctx context.Context, c *client.Client) (measurement, error) {
	l, err := load.Read(ctx, c)
	if err != nil || len(l.Reports) == 0 {
		return measurement{Load: l}, err
	}
	ctx, cancel := context.WithTimeout(ctx, refresh)
	defer cancel()
	quotas, quotasErr := admin.ReadQuotas(ctx, c)
	return measurement{l, waste.Find(l, quotas), quotas, quotasErr}, nil
}

func showTable(r *web.Request) (g.Node, error) {
	by, err := parseGrouping(r)
	if err := cmp.Or(err, r.Check(getReadRight())); err != nil {
		return nil, err
	}
	m, err := web.Cached(r, "clients.load", refresh*3/4, measure)
	if err != nil {
		return nil, web.Needs(err, "%s", getReadRight())
	}
	if len(m.Reports) == 0 { // an empty table would say that there is no load
		first := m.Unmeasured[0]
		if errors.Is(first.Cause, load.ErrNoReport) {
			return ui.Empty("The load is not measured", ui.Capitalize(first.String())+"."), nil
		}
		return nil, web.Needs(first.Cause, "%s, and also %s", getReadRight(), web.OnCluster(kmsg.ACLOperationDescribe))
	}
	var content g.Group
	for _, loop := range m.loops[:min(len(m.loops), maxLoops)] {
		content = append(content, showLoop(r, loop, m.quotasErr))
	}
	content = append(content, showUnmeasured(m.Unmeasured))
	address := &url.URL{Path: pagePath, RawQuery: r.URL.RawQuery}
	if by == load.ByTopic {
		return append(content, newTopicTable(address).Render(m.GroupByTopic())), nil
	}
	return append(content, showRows(r, address, by, m)), nil
}

func showUnmeasured(brokers []load.Unmeasured) g.Node {
	if len(brokers) == 0 {
		return nil
	}
	return ui.Notice(ui.Warn, "Some of the load is missing", g.Map(brokers, func(u load.Unmeasured) g.Node {
		return h.P(ui.Text(ui.Capitalize(u.String()) + "."))
	}))
}

func showLoop(r *web.Request, loop waste.Loop, quotasErr error) g.Node {
	advice := loop.DescribeMissingFix()
	var button g.Node
	if fix := loop.Fix; fix != nil {
		advice = fmt.Sprintf("until it is repaired, limit it with %s=%s. %s",
			fix.Key, fix.FormatValue(), ui.Capitalize(fix.DescribeCost()))
		button = offerQuota(r, "Limit this client", *fix)
	}
	return ui.Notice(ui.Warn, "Client "+waste.DescribeClient(loop.Client)+" "+loop.Describe(),
		h.P(ui.Textf("%s. %s.", ui.Capitalize(loop.DescribeEvidence()), ui.Capitalize(loop.DescribeRepair()))),
		h.P(ui.Text(ui.Capitalize(advice)+".")),
		g.If(quotasErr != nil, h.P(ui.Textf("%s (%v).", ui.Capitalize(waste.UnreadQuotas), quotasErr))),
		g.If(button != nil, ui.Row(button)))
}

// offerQuota links to the form for a quota, and fills it in. That form trims names, and would then limit someone else.
func offerQuota(r *web.Request, label string, q waste.Fix) g.Node {
	if strings.TrimSpace(q.User) != q.User || strings.TrimSpace(q.ClientID) != q.ClientID {
		return nil
	}
	var value string
	if q.Value > 0 {
		value = q.FormatValue()
	}
	form := ui.URL(web.QuotaPath, "user", q.User, "client-id", q.ClientID, "ip", q.IP, "key", q.Key, "value", value)
	return r.Offer(ui.ButtonLink(ui.Small, label, form), web.OnCluster(kmsg.ACLOperationAlterConfigs))
}
