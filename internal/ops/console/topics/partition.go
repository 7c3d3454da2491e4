package topics

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const diagnosisInterval = 4 * time.Second

func loadPartition(r *web.Request) (*Topic, Partition, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, Partition{}, err
	}
	p, err := t.Partition(r.Value("partition"))
	return t, p, err
}

func partitionPage(r *web.Request) (web.Page, error) {
	t, p, err := loadPartition(r)
	if err != nil {
		return web.Page{}, err
	}
	r, cancel := withWait(r)
	defer cancel()
	s := loadState(r, t, []Partition{p})
	number, status := ui.ID(p.ID), s.health(p)
	leader := ui.Stat{Label: "Leader", Value: "None", Note: "epoch " + ui.ID(p.Epoch)}
	if p.Leader >= 0 {
		leader.Value, leader.URL = "Broker "+ui.ID(p.Leader), web.BrokerURL(p.Leader)
	}
	joining := len(s.storage.listJoining(p))
	inSync := ui.Stat{Label: "In sync", Value: ui.ID(len(p.InSync)) + " of " + ui.ID(len(p.Replicas)-joining)}
	var notes []string
	if joining > 0 {
		notes = append(notes, ui.ID(joining)+" more joining")
	}
	if s.minISR > 0 {
		notes = append(notes, "min.insync.replicas="+ui.ID(s.minISR))
	}
	inSync.Note = strings.Join(notes, "; ")
	records := ui.ButtonLink(ui.Plain, "Browse records", ui.URL("/records", "topic", t.Name, "partition", number))
	records = g.If(r.May(t.right(kmsg.ACLOperationRead)), records)
	move := ui.ButtonLink(ui.Plain, "Move", t.link(web.MovePath, "partition", number))
	choose := ui.ButtonLink(ui.Plain, "Choose the leader", t.link(web.LeaderPath, "partition", number))
	actions := []g.Node{
		records, r.Offer(move, t.listMoveRights()...),
		r.Offer(g.If(len(p.Replicas) > 1, choose), web.OnCluster(kmsg.ACLOperationAlter)),
	}
	return web.Page{Title: t.Name + "-" + number, Body: g.Group{
		ui.PageHeader(ui.Header{Crumbs: t.Crumbs(), Title: "Partition " + number, Actions: actions}),
		live(r, "partition", refreshInterval,
			ui.Stats(append([]ui.Stat{healthStat(status), leader, inSync,
				{Label: "Log start", Value: ui.NumberOrDash(s.starts[p.ID].At)},
				{Label: s.tiers.sizeTitle(), Value: ui.SizeOrDash(s.storage.size(t.Name, p))}}, s.tiers.stats(p)...)...),
			s.storage.progress(p),
			ui.Card("Log ends of the replicas", s.bars(p)), s.storage.note(), s.tiers.note()),
		ui.Card("Diagnosis", ui.Live("diagnosis", t.link("/topics/diagnosis", "partition", number), diagnosisInterval)),
	}}, nil
}

func diagnosisRegion(r *web.Request) (g.Node, error) {
	t, p, err := loadPartition(r)
	if err != nil {
		return nil, err
	}
	flags := r.ConnectFlags()
	key := "topics/diagnosis/" + t.Name + "/" + ui.ID(p.ID)
	report, err := web.Cached(r, key, diagnosisInterval/2, func(ctx context.Context, c *client.Client) (doctor.PartitionReport, error) {
		return doctor.ExplainPartition(ctx, c, flags, t.Name, p.ID)
	})
	if err != nil {
		return nil, err
	}
	nodes := g.Map(report.Findings, func(f doctor.Finding) g.Node {
		tone := map[doctor.Severity]ui.Tone{doctor.Advice: ui.Info, doctor.Risk: ui.Warn, doctor.Broken: ui.Bad}[f.Severity]
		return ui.Notice(tone, ui.Capitalize(f.Title), h.P(ui.Text(f.Why)), g.Map(f.Cures, renderFix))
	})
	if len(report.Choices) > 0 {
		nodes = append(nodes, ui.Notice(ui.Info, "How it can get a leader, and what is lost", g.Map(report.Choices, renderFix)))
	}
	if len(report.Unread) > 0 {
		nodes = append(nodes, ui.Notice(ui.Warn, "Not everything could be examined",
			h.Ul(g.Map(report.Unread, func(what string) g.Node { return h.Li(ui.Text(what)) }))))
	}
	if len(nodes) == 0 {
		nodes = append(nodes, ui.Notice(ui.Good, "No problem found"))
	}
	if report.Limited {
		nodes = append(nodes, h.P(ui.Muted("Some checks were skipped because you lack the rights for them.")))
	}
	return nodes, nil
}

func renderFix(fix doctor.Cure) g.Node {
	return h.Div(h.Class("topic-fix"), h.P(ui.Text(ui.Capitalize(fix.What))),
		g.If(fix.Cost != "", h.P(ui.Muted("Cost: "+fix.Cost))), g.If(fix.Command != "", ui.Command(fix.Command)))
}
