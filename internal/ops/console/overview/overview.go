// Package overview is the console's first page: the state of the cluster as it changes.
//
//	overview.go  the page and its figures
//	replicas.go  the map of brokers and partitions
//	timeline.go  leader and ISR changes
//	quorum.go    the controllers;  throughput.go  the charts
//	findings.go  what weir doctor finds;  demo.go  the demo's buttons
package overview

import (
	"cmp"
	_ "embed"
	"net/url"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/console/brokers"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

//go:embed overview.css
var stylesheet []byte

const (
	livePath        = "/overview/live"
	refreshInterval = 400 * time.Millisecond
)

// Register adds the area's pages.
func Register(r *web.Router) {
	r.Asset(ui.AssetPath+"overview.css", stylesheet)
	r.Page("/", page)
	r.Region(livePath, content)
	r.Change(demoPath, nil, planDemoAction)
}

func page(r *web.Request) (web.Page, error) {
	body, err := content(r)
	src := url.URL{Path: livePath, RawQuery: r.URL.RawQuery}
	return web.Page{Title: "Overview", Body: ui.Live("overview", src.String(), refreshInterval, body)}, err
}

func content(r *web.Request) (g.Node, error) {
	s, err := watch.Current(r.Ctx, r.Identity)
	if err != nil {
		return nil, err
	}
	if s.At.IsZero() {
		state := ui.Card("", ui.Loading("Connecting to "+r.Identity.Bootstrap()+"…"))
		if s.Err != nil {
			state = web.ErrorNode(s.Err)
		}
		return g.Group{ui.PageHeader(ui.Header{Title: "Overview"}), state, demoCard(r)}, nil
	}
	c := newCluster(s)
	found := web.State(r.Identity, func() *examiner { return &examiner{} }).report(r, c)
	return g.Group{
		ui.PageHeader(ui.Header{Title: "Overview", Badges: []g.Node{c.status()}, Subtitle: subtitle(r, s)}),
		g.If(s.Err != nil, ui.Notice(ui.Bad, "No broker responds",
			h.Span(g.Text("This is the cluster as of "), ui.Clock(s.At), g.Text(" "), ui.Zone(), g.Text(". The console keeps trying.")))),
		c.stats(found),
		h.Div(h.Class("overview"),
			ui.Stack(c.replicaMap(r), quorumCard(s)),
			ui.Stack(brokers.RenderNotices(r, s, s.Brokers...),
				findingsCard(found, s), timelineCard(s), throughputCards(s)),
		),
	}, nil
}

func subtitle(r *web.Request, s *watch.Snapshot) g.Node {
	const maxGroups = 20
	nodes := g.Group{g.Text("Cluster "), ui.Code(s.ID)}
	groups := r.Identity.Groups()
	if len(groups) == 0 {
		return nodes
	}
	names := strings.Join(groups[:min(len(groups), maxGroups)], ", ")
	if len(groups) > maxGroups {
		names += " and " + ui.Number(len(groups)-maxGroups) + " more"
	}
	return append(nodes, h.Span(h.Class("wrap"), ui.Text(" · Your groups: "+names)))
}

// cluster is a snapshot with the counts that several parts of the page need.
type cluster struct {
	*watch.Snapshot
	rows    []row // in the snapshot's order
	health  [admin.Leaderless + 1]int
	roles   map[int32]*roleCounts // by broker
	brokers [admin.Silent + 1]int
	drained int // brokers
	slow    int // brokers that are not drained
}

type roleCounts [watch.Joining + 1]int

type row struct {
	*admin.Partition
	health admin.Health
}

func newCluster(s *watch.Snapshot) *cluster {
	c := &cluster{Snapshot: s, rows: make([]row, len(s.Partitions)), roles: map[int32]*roleCounts{}}
	for _, b := range s.Brokers {
		c.brokers[b.State]++
		c.roles[b.ID] = &roleCounts{}
		if b.Drain != "" {
			c.drained++
		} else if _, isSlow := s.FindSlow(b.ID); isSlow {
			c.slow++
		}
	}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		c.rows[i] = row{p, s.ObservedHealth(*s.Topic(p.Topic), *p)}
		c.health[c.rows[i].health]++
		for _, id := range p.Replicas {
			if counts := c.roles[id]; counts != nil {
				counts[s.DetailedRole(*p, id)]++
			}
		}
	}
	return c
}

func (c *cluster) unavailable() int { return c.health[admin.Leaderless] + c.health[admin.LeaderSilent] }

func (c *cluster) underReplicated() int {
	return c.health[admin.UnderReplicated] + c.health[admin.BelowMinISR]
}

func (c *cluster) status() g.Node {
	switch {
	case c.Err != nil:
		return ui.Badge(ui.Bad, "Unreachable")
	case c.unavailable() > 0:
		return ui.Badge(ui.Bad, "Partitions unavailable")
	case quorumLost(c.Snapshot):
		return ui.Badge(ui.Bad, "No active controller")
	case c.underReplicated() > 0 || c.brokers[admin.Up] < len(c.Brokers):
		return ui.Badge(ui.Warn, "Degraded")
	case c.slow > 0:
		return ui.Badge(ui.Warn, ui.Count(c.slow, "slow broker"))
	case c.drained > 0:
		return ui.Badge(ui.Info, ui.Count(c.drained, "drained broker"))
	case len(c.Reassignments) > 0:
		return ui.Badge(ui.Info, ui.Count(len(c.Reassignments), "partition")+" moving")
	case len(c.rows) == 0: // or none that this user may see
		return ui.Badge(ui.Good, "All brokers up")
	default:
		return ui.Badge(ui.Good, "All replicas in sync")
	}
}

func toneIf(n int, tone ui.Tone) ui.Tone {
	if n == 0 {
		return ui.Neutral
	}
	return tone
}

func (c *cluster) stats(found report) g.Node {
	missing := len(c.Brokers) - c.brokers[admin.Up]
	up := ui.Stat{
		Label: "Brokers up", Value: ui.Number(c.brokers[admin.Up]) + " of " + ui.Number(len(c.Brokers)),
		Tone: toneIf(missing, ui.Warn), URL: "/brokers",
	}
	if !c.Quorum.At.IsZero() && !quorumLost(c.Snapshot) {
		up.Note = "Active controller: " + ui.ID(c.Quorum.LeaderID)
	}
	partitions := ui.Stat{Label: "Partitions", Value: ui.Number(len(c.rows)), URL: "/topics"}
	partitions.Note = "in " + ui.Count(len(c.Topics), "topic")
	if moving := len(c.Reassignments); moving > 0 {
		partitions.Note += ", " + ui.Number(moving) + " moving"
		partitions.URL = web.MovesPath
	}
	degraded, cause := c.underReplicated(), "short of a replica"
	if c.HidesMoves && degraded > 0 {
		cause += ", or moving"
	}
	return ui.Stats(
		up,
		partitions,
		ui.Stat{Label: "Under-replicated", Value: ui.Number(degraded), Note: cause, Tone: toneIf(degraded, ui.Warn)},
		ui.Stat{Label: "Unavailable", Value: ui.Number(c.unavailable()), Note: "without a leader", Tone: toneIf(c.unavailable(), ui.Bad)},
		recordsStat(c.Snapshot),
		found.stat(),
	)
}

func byHealth(a, b row) int { return cmp.Compare(b.health, a.health) }
