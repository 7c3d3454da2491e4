package topics

import (
	"math"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

const maxPreviewedMoves = 20

func replicationForm(r *web.Request) (web.Page, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return web.Page{}, err
	}
	field := ui.Field{
		Label: "Replication factor", Name: "replicas", Value: r.Value("replicas"), Type: "number", Required: true,
		Hint: "It is " + t.loadFactors(r).String() + " now, and the cluster has " +
			ui.Count(len(t.Live), "live broker") + ".",
	}
	return t.SubPage("Change the replication factor", ui.Card("", ui.Form("post", "/topics/replication", ui.Hidden("name", t.Name),
		ui.Input(field, h.Min("1"), h.AutoFocus()), ui.FormButtons(t.URL())))), nil
}

func planReplication(r *web.Request) (*web.Change, error) {
	t, err := Load(r.Ctx, r.Client, r.Value("name"))
	if err != nil {
		return nil, err
	}
	factor, err := r.Int("replicas", 0, 1, math.MaxInt16)
	if err != nil {
		return nil, err
	}
	if factor == 0 {
		return nil, web.Invalid("Enter a replication factor.")
	}
	cluster, plan, err := rebalance.PlanFactor(r.Ctx, r.Client, t.Name, int(factor))
	if err != nil {
		return nil, web.Needs(err, "DESCRIBE on the cluster and on all topics")
	}
	if len(plan.Moves) == 0 {
		return nil, web.Invalid("Every partition has %s already.", ui.Count(factor, "replica"))
	}
	change := &web.Change{
		Title: "Change the replication factor of " + t.Name, Action: "Start the reassignment", Back: t.URL(),
		Command: r.Command("topic", "set-replicas", "--", t.Name, ui.ID(factor)),
		Run: func(r *web.Request) (web.Result, error) {
			if _, err := t.Reload(r.Ctx, r.Client); err != nil {
				return web.Result{}, err
			}
			result := web.Result{Text: "The reassignment has started. It continues if you close the console.", NextLabel: "Show the progress"}
			return result, web.Needs(plan.Start(r.Ctx, r.Client), "ALTER on the cluster")
		},
	}
	change.Preview = g.Group{
		ui.Facts(ui.Fact{Label: "Replication factor", Value: ui.Textf("%s → %d", t.loadFactors(r), factor)},
			ui.Fact{Label: "Partitions that change", Value: ui.Text(ui.Number(len(plan.Moves)))},
			ui.Fact{Label: "To copy", Value: ui.Text(ui.Size(plan.Copied()))}),
		ui.Sentences(ui.Info, plan.Notes),
		g.If(plan.Copied() > 0 && plan.Applies == 0, ui.Notice(ui.Info, "Copying is not throttled",
			h.P(g.Text("To limit its rate, run weir move topic with --replicas instead.")))),
		renderMoves(cluster, plan.Moves),
	}
	change.ShowWarnings(plan.Warnings, t.Name)
	return change, nil
}

func renderMoves(c *balance.Cluster, moves []balance.Move) g.Node {
	racks := map[int32]string{}
	for _, b := range c.Brokers {
		racks[b.ID] = b.Rack
	}
	brokers := func(ids []int32) g.Node {
		names := make([]string, len(ids))
		for i, id := range ids {
			if names[i] = ui.ID(id); racks[id] != "" {
				names[i] += " (" + racks[id] + ")"
			}
		}
		return ui.Text(cli.Join(names, ", "))
	}
	table := ui.Table[balance.Move]{Noun: "moves", Columns: []ui.Column[balance.Move]{
		{Title: "Partition", Cell: func(m balance.Move) g.Node { return ui.Text(ui.ID(m.Partition)) }},
		{Title: "Brokers now", Cell: func(m balance.Move) g.Node { return brokers(m.From) }},
		{Title: "Afterwards", Cell: func(m balance.Move) g.Node { return brokers(m.To) }},
		{Title: "To copy", Numeric: true, Cell: func(m balance.Move) g.Node { return ui.Text(ui.Size(m.Copied())) }},
	}}
	more := len(moves) - maxPreviewedMoves
	return g.Group{
		table.Render(moves[:min(len(moves), maxPreviewedMoves)]),
		g.If(more > 0, h.P(ui.Muted("The command lists "+ui.Number(more)+" more."))),
	}
}
