package brokers

import (
	"cmp"
	"math"
	"slices"

	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func leaderForm(r *web.Request) (web.Page, error) {
	what, err := loadPartition(r)
	if err != nil {
		return web.Page{}, err
	}
	p := what.partition
	var options []ui.Option
	for _, id := range p.Replicas {
		label := brokerTitle(id)
		if id == p.Leader {
			label += " (leads now)"
		} else if !slices.Contains(p.InSync, id) {
			label += " (not in sync)"
		}
		options = append(options, ui.Option{Value: ui.ID(id), Label: label})
	}
	field := ui.Field{
		Label: "Leader", Name: "leader", Value: cmp.Or(r.Value("leader"), ui.ID(p.Leader)),
		Hint: "It must be in sync. No records are copied.",
	}
	return what.topic.SubPage("Choose the leader of "+what.String(), ui.Card("", ui.Form("post", web.LeaderPath,
		ui.Hidden("name", p.Topic), ui.Hidden("partition", ui.ID(p.ID)),
		ui.Radios(field, options...), ui.FormButtons(what.url())))), nil
}

func planLeader(r *web.Request) (*web.Change, error) {
	what, err := loadPartition(r)
	if err != nil {
		return nil, err
	}
	id, err := r.Int("leader", -1, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	if id < 0 {
		return nil, web.Invalid("Choose a broker.")
	}
	p, leader := what.partition, int32(id)
	var plan move.Plan
	err = useMover(r, func(c *client.Client) (err error) {
		plan, err = move.ProposeLeader(r.Ctx, c, p.Name(), leader)
		return err
	})
	if err != nil {
		return nil, err
	}
	command := formatCommand(r, "leader", what.String(), "--to", ui.ID(leader))
	if plan.Empty() {
		return planNothing(what.url(), command, h.P(ui.Textf("%s leads %s already.", brokerTitle(leader), what))), nil
	}
	return &web.Change{
		Title: "Choose the leader of " + what.String(), Action: "Change the leader", Back: what.url(),
		Command: command,
		Preview: h.P(ui.Textf("%s becomes the leader, and the preferred one. Clients switch to it by themselves.",
			brokerTitle(leader))),
		Run: func(r *web.Request) (web.Result, error) {
			if _, err := what.topic.Reload(r.Ctx, r.Client); err != nil {
				return web.Result{}, err
			}
			err := useMover(r, func(c *client.Client) error { return plan.Start(r.Ctx, c) })
			return web.Result{Text: brokerTitle(leader) + " now leads " + what.String() + "."}, err
		},
	}, nil
}
