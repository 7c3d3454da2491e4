// Package mirrors is the console's page about links and their lag. Changes are made with weir mirror.
package mirrors

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	pagePath  = "/mirrors"
	linksPath = "/mirrors/links"
	refresh   = 2 * time.Second
)

// Register adds the page.
func Register(r *web.Router) {
	r.ShowSection(pagePath, func(r *web.Request) bool { return r.May(web.OnCluster(kmsg.ACLOperationDescribeConfigs)) })
	r.Page(pagePath, page)
	r.Region(linksPath, linksRegion)
}

func page(r *web.Request) (web.Page, error) {
	brief, cancel := r.Briefly()
	defer cancel()
	return web.Page{Title: "Mirrors", Body: g.Group{
		ui.PageHeader(ui.Header{Title: "Mirrors", Subtitle: g.Text("Topics that are copied from other clusters. A failover would lose their lag.")}),
		brief.Live("links", linksPath+"?"+r.URL.Query().Encode(), refresh, linksRegion),
	}}, nil
}

func linksRegion(r *web.Request) (g.Node, error) {
	v, err := web.Cached(r, "mirrors", refresh*3/4, func(ctx context.Context, c *client.Client) (*survey.View, error) {
		return admin.MirrorReader(c, refresh).Read(ctx)
	})
	switch {
	case errors.Is(err, survey.ErrUnsupported):
		return ui.Empty("This cluster cannot mirror", "Mirroring needs Weir on all nodes."), nil
	case err != nil:
		return nil, web.Needs(err, "DESCRIBE_CONFIGS on the cluster")
	case v.State.NumLinks() == 0:
		return ui.Empty("No links", "weir mirror --create copies topics from another cluster at the same offsets."), nil
	}
	var cards g.Group
	for link := range v.State.Links() {
		cards = append(cards, linkSection(r, v, link))
	}
	return cards, nil
}

func linkSection(r *web.Request, v *survey.View, link *mirror.Link) g.Node {
	topics := v.Mirrors(link.Name)
	sum := survey.Summarize(topics...)
	stopped := ui.Stat{Label: "Stopped", Value: ui.Number(sum.Stopped), Note: "of " + ui.Count(sum.Partitions, "partition")}
	if sum.Stopped > 0 {
		stopped.Tone = ui.Bad
	}
	records, ms := v.KnownLag(topics...)
	lag := ui.Stat{Label: "Lag", Value: ui.Number(records), Note: "records"}
	behind := ui.Stat{Label: "Behind by", Value: durationOrDash(ms), Note: "the slowest partition"}
	if ms < 0 && sum.Partitions+sum.Unknown > 0 {
		behind.Value = "unknown"
	}
	if records < 0 && sum.Partitions+sum.Unknown > 0 {
		lag.Value, lag.Note = "unknown", "the source may have more records"
	} else if records < 0 { // nothing is mirrored
		lag.Value = ui.NumberOrDash(records)
	}
	return g.Group{
		ui.Stats(ui.Stat{Label: "Link " + link.Name, Value: v.LinkPhase(link), Note: "from " + link.Bootstrap},
			lag, behind, stopped),
		g.Map(v.Problems(link), func(problem string) g.Node {
			return ui.Notice(ui.Warn, "Link "+link.Name+" does not copy everything", h.P(h.Class("wrap"), ui.Text(problem)))
		}),
		renderOpen(link, topics),
		ui.Card("Topics of "+link.Name, topicTable(r, v, link.Name).Render(topics)),
	}
}

// renderOpen names the source's open transactions, which no page of this cluster can end.
func renderOpen(link *mirror.Link, topics []survey.Topic) g.Node {
	var places []string
	for _, t := range topics {
		for _, p := range t.Partitions {
			if !t.Mirror.State.HasCuts() && p.Status != nil && len(p.Status.Open) > 0 {
				places = append(places, t.Name+"-"+ui.ID(p.ID))
			}
		}
	}
	if places == nil {
		return nil
	}
	return h.P(h.Class("muted wrap"), ui.Textf("Transactions of the source are open in %s. Consumers that read only "+
		"committed records wait until they end there, at %s.", cli.Some(places), link.Bootstrap))
}

func durationOrDash(ms int64) string {
	if ms < 0 {
		return ui.NumberOrDash(ms)
	}
	return ui.Duration(time.Duration(ms) * time.Millisecond)
}

func topicTable(r *web.Request, v *survey.View, link string) ui.Table[survey.Topic] {
	records := func(t survey.Topic) int64 { n, _ := v.KnownLag(t); return n }
	ms := func(t survey.Topic) int64 { _, n := v.KnownLag(t); return n }
	return ui.Table[survey.Topic]{
		URL: &url.URL{Path: pagePath, RawQuery: r.URL.RawQuery}, Prefix: link + "-", Noun: "topics", Sort: "topic", PageSize: 25,
		Search: survey.Topic.String, RowID: func(t survey.Topic) string { return t.ID.String() },
		Empty: ui.Empty("No topics", "The link has not found a topic that it selects."),
		Columns: []ui.Column[survey.Topic]{
			{Title: "Topic", Compare: ui.By(survey.Topic.String), Cell: func(t survey.Topic) g.Node { return ui.NameLink(web.TopicURL(t.Name), t.String()) }},
			{Title: "State", Cell: func(t survey.Topic) g.Node { return stateBadge(v, t) }},
			{Title: "Problem", Wide: true, Cell: firstTrouble},
			{Title: "Lag", Numeric: true, Compare: ui.By(records), Cell: func(t survey.Topic) g.Node { return ui.Text(ui.NumberOrDash(records(t))) }},
			{Title: "Behind by", Numeric: true, Compare: ui.By(ms), Cell: func(t survey.Topic) g.Node { return ui.Text(durationOrDash(ms(t))) }},
		},
	}
}

func stateBadge(v *survey.View, t survey.Topic) g.Node {
	switch phase, sum := v.State.Summarize(t.Mirror).Phase(), survey.Summarize(t); {
	case sum.Stopped > 0:
		return ui.Badge(ui.Bad, "stopped")
	case t.Mirror.Writable():
		return ui.Badge(ui.Neutral, phase)
	case phase == string(mirror.Mirroring) && sum.Failing+sum.Unknown == 0:
		return ui.Badge(ui.Good, phase)
	default:
		return ui.Badge(ui.Warn, phase)
	}
}

// firstTrouble prefers a partition that has stopped.
func firstTrouble(t survey.Topic) g.Node {
	var text string
	for _, p := range t.Partitions {
		_, stopped := p.Problem()
		if trouble := p.Trouble(); trouble != "" && (text == "" || stopped) {
			text = "Partition " + ui.ID(p.ID) + ": " + trouble
		}
		if stopped {
			break
		}
	}
	if text == "" {
		return ui.None()
	}
	return h.Span(h.Class("wrap"), ui.Text(text))
}
