package overview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/doctor"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

const (
	examineInterval = 30 * time.Second
	followUpDelay   = 5 * time.Second // after a quick examination, which leaves out groups
	settleTime      = time.Second     // a failover passes through several states
	examineTimeout  = 2 * time.Minute
)

// symptoms summarize the cluster's state. When they change, earlier findings are out of date.
type symptoms struct {
	health        [admin.Leaderless + 1]int
	brokers       [admin.Silent + 1]int
	quorumLost    bool
	drained, slow int
	leadersSkewed bool
}

func (c *cluster) findSymptoms() symptoms {
	_, isSkewed := c.FindLeaderSkew()
	return symptoms{c.health, c.brokers, quorumLost(c.Snapshot), c.drained, c.slow, isSkewed}
}

// report is the result of an examination.
type report struct {
	findings []doctor.Finding
	err      error
	at       time.Time // zero before the first
	quick    bool
	denied   []string // what the viewer may not read
	symptoms symptoms
	outdated bool
}

// examiner runs weir doctor for one identity, while pages ask for its findings.
type examiner struct {
	mu      sync.Mutex
	last    report
	current symptoms
	changed time.Time   // when current was first seen
	cancel  func()      // of the running examination; nil if there is none
	unasked *time.Timer // calls cancel
}

// report returns the latest result at once, and starts an examination if one is due.
func (e *examiner) report(r *web.Request, c *cluster) report {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := c.findSymptoms()
	if now != e.current {
		if e.current != (symptoms{}) {
			e.changed = time.Now()
		}
		if e.current = now; e.cancel != nil {
			e.cancel()
		}
	}
	last := e.last
	last.outdated = !last.at.IsZero() && (last.symptoms != now || time.Since(last.at) > examineInterval+examineTimeout)
	wait := examineInterval
	if last.quick {
		wait = followUpDelay
	}
	switch first := last.at.IsZero() || last.outdated; {
	case e.cancel != nil:
		e.unasked.Reset(watch.Linger)
	case time.Since(e.changed) < settleTime:
	case first || time.Since(last.at) > wait:
		e.start(r, c.Snapshot, first)
	}
	return last
}

// start is called with the lock held.
func (e *examiner) start(r *web.Request, s *watch.Snapshot, quick bool) {
	id, flags := r.Identity, r.ConnectFlags()
	result := report{quick: quick, symptoms: e.current}
	wanted, cancel := context.WithCancel(context.Background())
	unasked := time.AfterFunc(watch.Linger, cancel)
	err := id.Go(func(ctx context.Context, _ *client.Client) {
		defer context.AfterFunc(ctx, cancel)()
		defer cancel()
		defer unasked.Stop()
		cluster, err := examine(wanted, id, s, doctor.Options{ConnectFlags: flags, Quick: quick})
		if err == nil {
			result.findings, result.denied = doctor.Check(cluster), cluster.Denied
		}
		result.err = err
		result.at = time.Now()
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.cancel = nil; wanted.Err() == nil {
			e.last = result
		}
	})
	if err != nil {
		unasked.Stop()
		cancel()
		e.last = report{err: err, at: time.Now(), symptoms: e.current}
		return
	}
	e.cancel, e.unasked = cancel, unasked
}

// examine has its own connections: its requests may wait for long, and would hold up those of pages.
func examine(ctx context.Context, id *web.Identity, s *watch.Snapshot, o doctor.Options) (*doctor.Cluster, error) {
	c, err := id.Open(s.Seed()...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, examineTimeout)
	defer cancel()
	context.AfterFunc(ctx, c.Close) // also ends requests that wait for a frozen broker
	return doctor.Collect(ctx, c, o)
}

var (
	severityTones = [...]ui.Tone{doctor.Advice: ui.Info, doctor.Risk: ui.Warn, doctor.Broken: ui.Bad}
	severityWords = [...]string{doctor.Advice: "Advice", doctor.Risk: "Risk", doctor.Broken: "Broken"}
)

func (r report) stat() ui.Stat {
	stat := ui.Stat{Label: "Findings", Value: "–", Note: "examining…", URL: "#findings"}
	switch {
	case r.at.IsZero() || r.outdated:
	case r.err != nil:
		stat.Note = "not examined"
	case len(r.findings) == 0 && len(r.denied) > 0:
		stat.Value, stat.Note = "0", "some checks skipped"
	case len(r.findings) == 0:
		stat.Value, stat.Note = "0", "by weir doctor"
	default:
		worst := r.findings[0].Severity
		stat.Value, stat.Note, stat.Tone = ui.Number(len(r.findings)), "worst: "+worst.String(), severityTones[worst]
	}
	return stat
}

func findingsCard(r report, s *watch.Snapshot) g.Node {
	note := h.Span(h.Class("muted"), ui.Code("weir doctor"), g.Text(" at "), ui.Clock(r.at), g.Text(" "), ui.Zone(),
		g.If(r.quick, g.Text("; consumer groups are still being checked")))
	var body g.Node
	switch {
	case r.at.IsZero() || r.outdated:
		note, body = nil, ui.Loading("Examining the cluster…")
	case r.err != nil:
		body = web.ErrorNode(r.err)
	case len(r.findings) == 0 && len(r.denied) > 0:
		body = ui.Notice(ui.Good, "No problems found")
	case len(r.findings) == 0:
		body = ui.Notice(ui.Good, "Nothing is wrong that can be seen from outside")
	default:
		render := func(f doctor.Finding) g.Node { return finding(f, f.Severity == doctor.Broken && !hasNotice(f, s)) }
		body = h.Div(h.Class("findings"), h.TabIndex("0"), g.Map(r.findings, render))
	}
	return ui.CardWith("Findings", note, h.ID("findings"), body, g.If(len(r.denied) > 0, deniedParts(r.denied)))
}

func deniedParts(parts []string) g.Node {
	return ui.Details(ui.Muted("Some checks were skipped because you lack the rights for them."),
		h.P(ui.Text("Not examined: "+strings.Join(parts, ", ")+".")),
		h.P(g.Text("A full examination takes DESCRIBE and DESCRIBE_CONFIGS on the cluster and all topics, "+
			"READ on all topics, and DESCRIBE on all groups and transactional ids.")))
}

// hasNotice reports whether a notice above the findings already describes the slow broker that a finding is about.
func hasNotice(f doctor.Finding, s *watch.Snapshot) bool {
	isMeant := func(slow admin.SlowBroker) bool { return f.Title == fmt.Sprintf("broker %d is slow", slow.ID) }
	return slices.ContainsFunc(s.Slow, isMeant)
}

func finding(f doctor.Finding, isOpen bool) g.Node {
	return h.Details(h.ID(fmt.Sprintf("finding-%x", f.Title)), g.If(isOpen, h.Open()),
		h.Summary(ui.Badge(severityTones[f.Severity], severityWords[f.Severity]), h.Strong(ui.Text(f.Title))),
		h.P(h.Class("muted"), ui.Text(f.Why)),
		g.Map(f.Cures, func(fix doctor.Cure) g.Node {
			return h.Div(h.Class("fix"),
				h.P(h.Strong(g.Text("Fix: ")), ui.Text(fix.What), g.If(fix.Cost != "", ui.Muted(" (costs: "+fix.Cost+")"))),
				g.If(fix.Command != "", ui.Command(fix.Command)))
		}),
	)
}
