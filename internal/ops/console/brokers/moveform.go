package brokers

import (
	"fmt"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

func moveForm(r *web.Request) (web.Page, error) {
	what, err := loadSubject(r)
	if err != nil {
		return web.Page{}, err
	}
	s, err := snapshot(r)
	if err != nil {
		return web.Page{}, err
	}
	if what.isMoving(s) {
		return what.topic.SubPage("Move "+what.String(), ui.Card("", ui.Empty("It is moving already",
			"Wait for that move, or cancel it.", ui.ButtonLink(ui.Plain, "Show all moves", movesPath)))), nil
	}
	target := r.Value("target")
	fields := renderBrokerFields(r, s, what)
	if target == "disk" {
		fields = renderDiskField(r, s, what)
	}
	link := func(label, to string) ui.Link {
		address := ui.URL(web.MovePath, "name", what.topic.Name, "partition", r.Value("partition"), "target", to)
		return ui.Link{Label: label, URL: address, Current: target == to}
	}
	return what.topic.SubPage("Move "+what.String(),
		ui.Segments("Where to", link("To other brokers", ""), link("To another disk", "disk")),
		ui.Card("", ui.Form("post", web.MovePath,
			ui.Hidden("name", what.topic.Name), ui.Hidden("partition", r.Value("partition")),
			ui.Hidden("target", target), fields, renderThrottleField(throttleText(r)), ui.FormButtons(what.url()))),
	), nil
}

func describeChoice(b admin.Broker, notes ...string) string {
	if b.Rack != "" {
		notes = append(notes, "rack "+b.Rack)
	}
	if b.State != admin.Up {
		notes = append(notes, "not up")
	}
	if b.Drain != "" {
		notes = append(notes, "drained")
	}
	if len(notes) == 0 {
		return brokerTitle(b.ID)
	}
	return brokerTitle(b.ID) + " (" + strings.Join(notes, ", ") + ")"
}

func renderBrokerFields(r *web.Request, s *watch.Snapshot, what subject) g.Node {
	checked := r.Form["to"]
	hint := "The replicas go to the checked brokers. To empty one broker, you need not check any."
	if p := what.partition; p != nil {
		hint = "Check " + ui.Count(len(p.Replicas), "broker") + " to hold the partition afterwards."
		if checked == nil {
			checked = strings.Fields(cli.Join(p.Replicas, " "))
		}
	}
	from := ui.Field{Label: "From", Name: "from", Value: r.Value("from")}
	sources := []ui.Option{{Label: "All brokers that are not checked below"}}
	var boxes g.Group
	for _, b := range s.Brokers {
		id, label := ui.ID(b.ID), describeChoice(b)
		if held := what.countReplicas(b.ID); held > 0 {
			label = describeChoice(b, "has "+ui.Count(held, "replica"))
			sources = append(sources, ui.Option{Value: id, Label: label})
		}
		boxes = append(boxes, ui.Checkbox(label, "to", id, slices.Contains(checked, id)))
	}
	return g.Group{
		g.If(what.partition == nil, ui.Select(from, sources...)),
		h.FieldSet(h.Class("field"), h.Legend(h.Class("field-label"), g.Text("To")), boxes,
			h.Span(h.Class("field-hint"), g.Text(hint))),
	}
}

func renderDiskField(r *web.Request, s *watch.Snapshot, what subject) g.Node {
	only := map[string][]int32{}
	for _, p := range what.listPartitions() {
		only[p.Topic] = append(only[p.Topic], p.ID)
	}
	var options []ui.Option
	var warnings g.Group
	for _, b := range s.Brokers {
		if b.State != admin.Up || what.countReplicas(b.ID) == 0 {
			continue
		}
		dirs, err := readDirs(r.Ctx, r.Client, b.ID, only)
		warnings = append(warnings, web.Incomplete("The disks of broker "+ui.ID(b.ID)+" are not available", err))
		for _, d := range dirs {
			if len(dirs) > 1 && d.ErrorCode == 0 {
				options = append(options, ui.Option{Value: ui.ID(b.ID) + ":" + d.Dir, Label: describeDisk(b.ID, d)})
			}
		}
	}
	if len(options) == 0 {
		return append(warnings, ui.Notice(ui.Info, "No broker of "+what.String()+" has another log directory"))
	}
	field := ui.Field{Label: "To", Name: "disk", Value: r.Value("disk"), Hint: "Only that broker's replicas move."}
	return append(warnings, ui.Radios(field, options...))
}

func describeDisk(broker int32, d dir) string {
	held := 0
	for _, t := range d.Topics {
		held += len(t.Partitions)
	}
	return fmt.Sprintf("%s: %s (has %s, %s free)",
		brokerTitle(broker), d.Dir, ui.Count(held, "replica"), ui.SizeOrDash(d.UsableBytes))
}
