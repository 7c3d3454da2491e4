package brokers

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/node/metadata/drain"
	"weir/internal/ops/admin"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

const (
	drainRights = "DESCRIBE_CONFIGS and ALTER_CONFIGS on the cluster"
	returnFlag  = "--undo"
)

// offerDrain returns the button that drains a broker or returns it, if the cluster and the viewer can do that.
func offerDrain(r *web.Request, s *watch.Snapshot, b admin.Broker) g.Node {
	label, path := "Drain", drainPath
	if b.Drain != "" {
		label, path = "Return to service", returnPath
	}
	if !s.KnowsDrains || b.Address == "" {
		return nil
	}
	button := ui.PostButton(ui.Plain, label, ui.URL(path, "id", ui.ID(b.ID)))
	return r.Offer(button, web.OnCluster(kmsg.ACLOperationAlterConfigs))
}

func renderDrainBadges(s *watch.Snapshot, b admin.Broker) g.Node {
	_, isSlow := s.FindSlow(b.ID)
	return g.Group{g.If(isSlow, ui.Badge(ui.Warn, "Slow")), g.If(b.Drain != "", ui.Badge(ui.Info, "Drained"))}
}

// RenderNotices explains each of the brokers that is slow or drained, with the command and the button that fit.
func RenderNotices(r *web.Request, s *watch.Snapshot, brokers ...admin.Broker) g.Node {
	var notices g.Group
	for _, b := range brokers {
		slow, isSlow := s.FindSlow(b.ID)
		evidence := g.If(isSlow, h.P(ui.Text(describeSlowness(slow))))
		button := offerDrain(r, s, b)
		actions := g.If(button != nil, ui.Row(button))
		id := h.ID("notice-" + ui.ID(b.ID))
		switch {
		case b.Drain != "":
			title := brokerTitle(b.ID) + " is drained"
			if isSlow {
				title += ", and still slow"
			}
			command := ui.Command(r.Command("drain", ui.ID(b.ID), returnFlag))
			notices = append(notices,
				ui.Notice(ui.Info, title, id, h.P(g.Text(describeDrain(b.Drain))), evidence, command, actions))
		case isSlow:
			advice := h.P(g.Text("Writes wait for it. Drain it, so that they no longer do."))
			command := ui.Command(r.Command("drain", ui.ID(b.ID)))
			notices = append(notices,
				ui.Notice(ui.Warn, brokerTitle(b.ID)+" is slow", id, evidence, advice, command, actions))
		}
	}
	return notices
}

func describeSlowness(slow admin.SlowBroker) string {
	const maxWaits = 3
	var waits []string
	for _, w := range slow.Waits[:min(len(slow.Waits), maxWaits)] {
		waits = append(waits, w.String())
	}
	return fmt.Sprintf("%d leaders find it slow: %s. %s.",
		len(slow.Waits), strings.Join(waits, "; "), ui.Capitalize(slow.DescribeCause()))
}

func describeDrain(origin drain.Origin) string {
	const text = "It serves only what no other broker can, so new records have one copy fewer. " +
		"The findings on the overview say whether it keeps up."
	if origin == drain.Automatic {
		return text + " The controller drained it, and returns it once it has recovered."
	}
	return text
}

// useDrainer connects through the brokers that respond, because the bootstrap server may be the sick one.
func useDrainer(r *web.Request, id int32, use func(*admin.Drainer) error) error {
	s, err := snapshot(r)
	if err != nil {
		return err
	}
	c, err := r.Client.OpenAt(strings.Join(append(s.ListUpAddresses(), r.Client.Seeds()...), ","))
	if err != nil {
		return err
	}
	defer c.Close()
	d, err := admin.OpenDrainer(r.Ctx, c, id)
	if err != nil {
		return web.Needs(err, drainRights)
	}
	defer d.Close()
	return web.Needs(use(d), drainRights)
}

func planDrain(r *web.Request) (*web.Change, error) {
	id, err := brokerID(r)
	if err != nil {
		return nil, err
	}
	var preview admin.DrainPreview
	var warnings []string
	err = useDrainer(r, id, func(d *admin.Drainer) (err error) {
		if err := d.Check(r.Ctx); err != nil {
			return err
		}
		preview, err = d.Preview(r.Ctx)
		warnings = d.ListWarnings(preview)
		return err
	})
	if err != nil {
		return nil, err
	}
	change := &web.Change{
		Title: "Drain broker " + ui.ID(id), Action: "Drain", Back: web.BrokerURL(id),
		Command: r.Command("drain", ui.ID(id)),
		Preview: g.Map(preview.Describe(), func(line string) g.Node { return h.P(ui.Text(line)) }),
		Run: func(r *web.Request) (web.Result, error) {
			err := useDrainer(r, id, func(d *admin.Drainer) error { return d.Drain(r.Ctx) })
			text := brokerTitle(id) + " is drained, and is handing over what it leads. " + admin.StopAdvice
			return web.Result{Text: text}, err
		},
	}
	change.ShowWarnings(warnings, ui.ID(id))
	return change, nil
}

func planReturn(r *web.Request) (*web.Change, error) {
	id, err := brokerID(r)
	if err != nil {
		return nil, err
	}
	var drains admin.Drains
	err = useDrainer(r, id, func(d *admin.Drainer) error {
		drains = d.Drains
		return nil
	})
	if err != nil {
		return nil, err
	}
	if drains.Drained[id] == "" {
		command := r.Command("drain", ui.ID(id), returnFlag)
		return planNothing(web.BrokerURL(id), command, h.P(g.Text(brokerTitle(id)+" is not drained."))), nil
	}
	s, err := snapshot(r)
	if err != nil {
		return nil, err
	}
	change := &web.Change{
		Title: "Return broker " + ui.ID(id) + " to service", Action: "Return to service", Back: web.BrokerURL(id),
		Command: r.Command("drain", ui.ID(id), returnFlag), Preview: previewReturn(s, id, drains),
		Run: func(r *web.Request) (web.Result, error) {
			err := useDrainer(r, id, func(d *admin.Drainer) error { return d.Return(r.Ctx) })
			return web.Result{Text: brokerTitle(id) + " is no longer drained."}, err
		},
	}
	if _, isSlow := s.FindSlow(id); isSlow {
		change.Confirm = ui.ID(id)
	}
	return change, nil
}

func previewReturn(s *watch.Snapshot, id int32, drains admin.Drains) g.Node {
	leaderships := "Its leaderships return only with a preferred election, because automatic ones are off."
	if drains.RebalanceInterval > 0 {
		leaderships = "Its leaderships return within " + ui.Duration(drains.RebalanceInterval) + " after that."
	}
	slow, isSlow := s.FindSlow(id)
	warning := ui.Notice(ui.Warn, "It is still slow, so writes will wait for it again",
		h.P(ui.Text(describeSlowness(slow))))
	return g.Group{
		g.If(isSlow, warning),
		h.P(g.Text(brokerTitle(id) + " rejoins the in-sync replicas as soon as it has caught up. " + leaderships)),
	}
}
