package overview

import (
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

func timelineCard(s *watch.Snapshot) g.Node {
	since := h.Span(h.Class("muted"), g.Text("watching since "), ui.Clock(s.Since), g.Text(" "), ui.Zone())
	if !slices.ContainsFunc(s.Events, func(e watch.Event) bool { return e.Kind != watch.Resumed }) {
		return ui.CardWith("Timeline", since, h.Div(h.Class("timeline"),
			ui.Empty("No changes seen", "Changes of leaders, ISRs and brokers appear here while this page is open.")))
	}
	var items g.Group
	for _, e := range slices.Backward(s.Events) {
		tone, text := describeEvent(e)
		items = append(items, h.Li(h.ID("event-"+ui.ID(e.Seq)), h.Class("tone-"+string(tone)),
			ui.Clock(e.At), h.Div(h.Span(g.Text(text)), examples(e))))
	}
	return ui.CardWith("Timeline", since,
		h.Ol(h.ID("timeline"), h.Class("timeline"), h.TabIndex("0"), h.Aria("label", "Changes, newest first"), items))
}

func describeEvent(e watch.Event) (ui.Tone, string) {
	from, to := ui.ID(e.From), ui.ID(e.To)
	switch e.Kind {
	case watch.LeaderMoved:
		switch {
		case e.To < 0:
			return ui.Bad, "Leader " + from + " was lost, with no successor"
		case e.From < 0:
			return ui.Good, "Broker " + to + " was elected leader"
		}
		return ui.Info, "Leader moved from " + from + " to " + to
	case watch.LeftISR:
		return ui.Warn, "Broker " + to + " left the ISR"
	case watch.JoinedISR:
		return ui.Good, "Broker " + to + " joined the ISR"
	case watch.ReplicaAdded:
		return ui.Info, "A move added a replica on broker " + to
	case watch.ReplicaRemoved:
		return ui.Info, "A move removed the replica on broker " + to
	case watch.BrokerUp:
		return ui.Good, "Broker " + to + " is up"
	case watch.BrokerSilent:
		return ui.Warn, "Broker " + to + " does not respond"
	case watch.BrokerDown:
		return ui.Bad, "Broker " + to + " is down"
	case watch.ControllerMoved:
		return ui.Info, "Active controller moved from " + from + " to " + to
	default:
		return ui.Neutral, "No page was open for " + ui.Duration(e.Pause) + ", so changes may be missing"
	}
}

func examples(e watch.Event) g.Node {
	if e.Count == 0 {
		return nil
	}
	var names g.Group
	for i, p := range e.Examples {
		names = append(names, g.If(i > 0, g.Text(", ")), h.A(h.Href(web.PartitionURL(p.Topic, p.Partition)), ui.ShortName(p.String(), maxNameRunes)))
	}
	more := e.Count - len(e.Examples)
	return h.Div(h.Class("muted small"), names, g.If(more > 0, g.Text(" and "+ui.Number(more)+" more")))
}
