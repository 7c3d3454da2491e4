package brokers

import (
	"cmp"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const (
	maxListedMoves       = 200
	defaultSampleSeconds = int64(rebalance.DefaultSampleTime / time.Second)
	maxSampleSeconds     = 20 // a preview must end within its request
	moveRights           = "DESCRIBE, DESCRIBE_CONFIGS and ALTER_CONFIGS on the cluster and on all topics, " +
		"and ALTER on the cluster"
)

func toleranceText(r *web.Request) string {
	return cmp.Or(strings.TrimSpace(r.Value("tolerance")), new(amount.Part(balance.DefaultTolerance)).String())
}

func movesForm(r *web.Request, title, about, action string, field g.Node) web.Page {
	return web.Page{Title: title, Body: g.Group{
		ui.PageHeader(ui.Header{Crumbs: crumbs(), Title: title, Subtitle: g.Text(about)}),
		ui.Card("", ui.Form("post", action, field,
			renderRunThrottle(r),
			ui.Input(ui.Field{
				Label: "Sample", Name: "sample", Type: "number",
				Value: cmp.Or(r.Value("sample"), ui.ID(defaultSampleSeconds)),
				Hint:  "For how many seconds the preview measures the traffic.",
			}),
			ui.Row(ui.Button(ui.Primary, "Preview"), ui.ButtonLink(ui.Plain, "Cancel", listPath)),
		)),
	}}
}

// renderRunThrottle leaves the field empty beside an unfinished run, so that resuming keeps that run's throttle.
func renderRunThrottle(r *web.Request) g.Node {
	runRecord, err := readRunRecord(r, 0)
	if err == nil && runRecord.Empty() {
		return renderThrottleField(throttleText(r))
	}
	return ui.Input(ui.Field{
		Label: "Throttle", Name: "throttle", Value: r.Value("throttle"),
		Hint: "What each broker may send, and receive. Leave it empty to keep the throttle of the unfinished run.",
	})
}

func hasThrottle(r *web.Request) bool { return strings.TrimSpace(r.Value("throttle")) != "" }

func rebalanceForm(r *web.Request) (web.Page, error) {
	about := "Evens out traffic, bytes and leaders across brokers and racks."
	return movesForm(r, "Rebalance", about, rebalancePath, ui.Input(ui.Field{
		Label: "Tolerance", Name: "tolerance", Value: toleranceText(r), Hint: "How far from the mean a broker may be.",
	})), nil
}

func decommissionForm(r *web.Request) (web.Page, error) {
	s, err := snapshot(r)
	if err != nil {
		return web.Page{Title: "Decommission"}, err
	}
	all, chosen := loads(s), slices.Clone(r.Form["broker"])
	choices := g.Group{h.Legend(h.Class("field-label"), g.Text("Brokers to empty"))}
	for _, b := range s.Brokers {
		id := ui.ID(b.ID)
		label := "Broker " + id + ", " + ui.Count(all[b.ID].replicas, "replica")
		choices = append(choices, ui.Checkbox(label, "broker", id, slices.Contains(chosen, id)))
		chosen = slices.DeleteFunc(chosen, func(other string) bool { return other == id })
	}
	for _, id := range chosen { // an unfinished run may have emptied a broker that is not registered
		choices = append(choices, ui.Checkbox("Broker "+id+", not registered", "broker", id, true))
	}
	about := "Moves all replicas off brokers, so that they can be removed."
	return movesForm(r, "Decommission", about, decommissionPath, h.FieldSet(h.Class("field"), choices)), nil
}

func planRebalance(r *web.Request) (*web.Change, error) {
	return planMoves(r, nil, "rebalance", "--tolerance", toleranceText(r))
}

func planDecommission(r *web.Request) (*web.Change, error) {
	leaving, err := parseBrokers(r.Form["broker"]...)
	if err != nil {
		return nil, err
	}
	if len(leaving) == 0 {
		return nil, web.Invalid("Choose at least one broker.")
	}
	return planMoves(r, leaving, "decommission", strings.Fields(cli.Join(leaving, " "))...)
}

func parseOptions(r *web.Request, leaving []int32) (rebalance.Options, error) {
	rate, err := parseRate(r)
	if err != nil {
		return rebalance.Options{}, err
	}
	if !hasThrottle(r) {
		rate = 0
	}
	seconds, err := r.Int("sample", defaultSampleSeconds, 1, maxSampleSeconds)
	if err != nil {
		return rebalance.Options{}, err
	}
	var tolerance amount.Part
	if err := tolerance.Set(toleranceText(r)); err != nil || tolerance < 0.01 || tolerance > 1 {
		return rebalance.Options{}, web.Invalid("The tolerance must be from 1%% to 100%%, not %q.", toleranceText(r))
	}
	return rebalance.Options{
		Options: r.Identity.CommandOptions(), Leaving: leaving, Rate: rate, Tolerance: float64(tolerance),
		SampleTime: time.Duration(seconds) * time.Second,
	}, nil
}

func planMoves(r *web.Request, leaving []int32, tool string, args ...string) (*web.Change, error) {
	o, err := parseOptions(r, leaving)
	if err != nil {
		return nil, err
	}
	if jobsOf(r).running() != nil {
		return nil, errRunning
	}
	c, err := r.Identity.Open() // planning changes the client's bootstrap servers
	if err != nil {
		return nil, err
	}
	defer c.Close()
	p, err := rebalance.Propose(r.Ctx, c, o)
	if err != nil {
		return nil, web.Needs(err, moveRights)
	}
	if o.SampleTime != rebalance.DefaultSampleTime {
		args = append(args, "--sample", o.SampleTime.String())
	}
	if hasThrottle(r) {
		args = append(args, "--throttle", throttleText(r))
	}
	if p.Empty() {
		reasons := append([]string{"There is nothing to move at a tolerance of " + toleranceText(r) + "."},
			listTrafficNotes(p)...)
		shown := g.Group{ui.Sentences(ui.Info, reasons), loadsTable(p)}
		return planNothing(listPath, r.Command(tool, args...), shown), nil
	}
	change := &web.Change{
		Title: "Rebalance the cluster", Action: "Start moving", Back: listPath, Preview: preview(p, o),
		Command: r.Command(tool, append(args, "--execute")...),
		Run: func(r *web.Request) (web.Result, error) {
			err := jobsOf(r).start(r, p, o)
			return web.Result{Text: describeRun(leaving) + " has started.", Next: movesPath, NextLabel: "Show progress"}, web.Needs(err, moveRights)
		},
	}
	if len(leaving) > 0 {
		change.Title = "Decommission " + cli.NameBrokers(leaving)
	}
	change.ShowWarnings(p.Review.Warnings, cmp.Or(cli.Join(leaving, ","), "rebalance"))
	return change, nil
}

func nameRun(leaving []int32) string {
	if len(leaving) == 0 {
		return "a rebalance"
	}
	return "the decommission of " + cli.NameBrokers(leaving)
}

func describeRun(leaving []int32) string { return ui.Capitalize(nameRun(leaving)) }

func preview(p rebalance.Proposal, o rebalance.Options) g.Node {
	return g.Group{
		ui.Stats(
			ui.Stat{Label: "Partitions that change", Value: ui.Number(len(p.Plan.Moves))},
			ui.Stat{Label: "To copy", Value: ui.Size(p.Plan.Copied())},
			ui.Stat{Label: "Throttle per broker", Value: describeRate(p.Review.Applies)},
		),
		g.If(!p.Unfinished.Empty(), ui.Notice(ui.Info, "This takes over an unfinished run",
			ui.Textf("Its %s will be finished first, and the rest is then planned again.", ui.Count(len(p.Unfinished.Moves), "move")))),
		g.If(len(o.Leaving) > 0, ui.Notice(ui.Info, "Nothing is stopped or unregistered",
			ui.Textf("The run empties %s.", cli.NameBrokers(o.Leaving)),
			g.If(len(p.NoCordon) == 0, g.Text(" A cordon keeps new partitions away until you lift it.")))),
		ui.Sentences(ui.Info, slices.Concat(p.Review.Notes, listTrafficNotes(p))),
		loadsTable(p), explainTraffic(p),
		g.If(len(p.Plan.Moves) > 0, ui.Details(g.Text("Moves"), movesTable(p.Plan.Moves))),
		ui.Notice(ui.Info, "The console drives this run, and removes the throttles at its end",
			g.Text("You can close the page. Stopping the console cancels the run, and so does the end of your session if you have signed in; "+
				"a session ends when no page has been open for a while. If your login stops working, the run stays "+
				"unfinished, with its throttles, until somebody resumes or cancels it. "+
				"For a long run, use the command.")),
	}
}

// listTrafficNotes names the hot partitions, and says why there is no sample.
func listTrafficNotes(p rebalance.Proposal) (sentences []string) {
	for _, note := range p.TrafficNotes() {
		sentences = append(sentences, ui.Capitalize(note)+".")
	}
	return sentences
}

func explainTraffic(p rebalance.Proposal) g.Node {
	switch {
	case p.Plan.WeighsTraffic:
		return h.P(h.Class("muted small"), g.Text("Traffic is what is written to the partitions that a broker leads. "+
			"Writes also counts those that it follows. "+
			"The button runs this plan; the command measures and plans again."))
	case p.NoSample == nil:
		return h.P(h.Class("muted small"), g.Text("There was too little traffic to affect this plan."))
	}
	return nil
}

func loadsTable(p rebalance.Proposal) g.Node {
	before, after := p.Cluster.Loads(nil), p.Cluster.Loads(p.Plan.Moves)
	column := func(title string, show func(balance.Load) string) ui.Column[balance.Broker] {
		return ui.Column[balance.Broker]{Title: title, Numeric: true, Cell: func(b balance.Broker) g.Node {
			was, now := show(before[b.ID]), show(after[b.ID])
			return g.Group{ui.Muted(was + " → "), h.Strong(h.Class("nowrap"), ui.Text(now))}
		}}
	}
	notes := map[balance.Role]string{balance.Closed: "Cordoned or down", balance.Leaving: "Leaving"}
	columns := []ui.Column[balance.Broker]{
		{Title: "Broker", Cell: func(b balance.Broker) g.Node {
			return ui.Row(brokerLink(b.ID), g.If(notes[b.Role] != "", ui.Badge(ui.Neutral, notes[b.Role])))
		}},
		column("Logs", func(l balance.Load) string { return ui.Size(l.Bytes) }),
		column("Replicas", func(l balance.Load) string { return ui.Number(l.Replicas) }),
		column("Leaders", func(l balance.Load) string { return ui.Number(l.Leaders) }),
	}
	if p.Plan.WeighsTraffic {
		columns = slices.Insert(columns, 1,
			column("Traffic", func(l balance.Load) string { return ui.Size(l.Traffic) + "/s" }),
			column("Writes", func(l balance.Load) string { return ui.Size(l.Writes) + "/s" }))
	}
	return ui.Table[balance.Broker]{Noun: "brokers", Columns: columns}.Render(p.Cluster.Brokers)
}

func movesTable(moves []balance.Move) g.Node {
	return g.Group{
		ui.Table[balance.Move]{Noun: "moves", Columns: []ui.Column[balance.Move]{
			{Title: "Partition", Cell: func(m balance.Move) g.Node { return ui.Name(m.ID.String()) }},
			{Title: "From", Cell: func(m balance.Move) g.Node { return ui.Text(cli.Join(m.From, ", ")) }},
			{Title: "To", Cell: func(m balance.Move) g.Node { return ui.Text(cli.Join(m.To, ", ")) }},
		}}.Render(moves[:min(len(moves), maxListedMoves)]),
		renderRest(len(moves)),
	}
}

// renderRest counts the moves that a preview does not list.
func renderRest(moves int) g.Node {
	return g.If(moves > maxListedMoves, h.P(ui.Muted("and "+ui.Number(moves-maxListedMoves)+" more")))
}
