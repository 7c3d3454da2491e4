package settings

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/setting"
	"weir/internal/ops/cli/amount"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

func sourceName(source kmsg.ConfigSource) string {
	return cmp.Or(map[kmsg.ConfigSource]string{
		kmsg.ConfigSourceDynamicTopicConfig:         "Topic",
		kmsg.ConfigSourceDynamicBrokerConfig:        "Broker",
		kmsg.ConfigSourceDynamicDefaultBrokerConfig: "Cluster",
		kmsg.ConfigSourceStaticBrokerConfig:         "Broker file",
		kmsg.ConfigSourceDefaultConfig:              "Default",
	}[source], "Unknown")
}

// Render shows a value, followed by its meaning if it is a duration or a size.
func Render(key string, value *string) g.Node {
	switch {
	case value == nil:
		return ui.None()
	case *value == "":
		return ui.Muted("(empty)")
	}
	meaning := cmp.Or(amount.Meaning(key, *value), amount.Unit(key, *value))
	return g.Group{ui.Code(*value), g.If(meaning != "", g.Group{g.Text(" "), h.Span(h.Class("muted nowrap"), ui.Text("("+meaning+")"))})}
}

func renderEntry(e Entry) g.Node {
	if e.IsSensitive && e.Source != kmsg.ConfigSourceDefaultConfig {
		return ui.Muted("(hidden)")
	}
	return Render(e.Name, e.Value)
}

// renderDefault shows what applies without an override.
func (o Owner) renderDefault(e Entry) g.Node {
	if !o.isOverride(e) || e.IsSensitive {
		return renderEntry(e)
	}
	for _, s := range e.ConfigSynonyms {
		if s.Source != e.Source {
			return g.Group{Render(s.Name, s.Value), g.If(s.Name != e.Name, h.Div(h.Class("muted small"), ui.Text("from "+s.Name)))}
		}
	}
	if key := o.key(e.Name); key != nil {
		return g.Group{Render(e.Name, key.Default), g.If(o.isTopic(), h.Div(h.Class("muted small"), g.Text("unless the brokers set another")))}
	}
	return ui.None()
}

func (o Owner) description(e Entry) string {
	if key := o.key(e.Name); key != nil {
		return key.Doc
	}
	return ""
}

// Table lists the owner's keys, those that are set first.
func (o Owner) Table(r *web.Request) g.Node {
	entries, err := o.Load(r)
	if err != nil {
		return web.ErrorNode(err)
	}
	mayRunKafka := o.mayRunKafka(r)
	ignored := func(e Entry) string {
		if mayRunKafka {
			return ""
		}
		return o.ignoredByWeir(e)
	}
	return ui.Card("", ui.Table[Entry]{
		URL: r.URL, Noun: "keys", Sort: "source", PageSize: 100,
		Search: func(e Entry) string { return e.Name + " " + setting.Value(e) },
		Columns: []ui.Column[Entry]{
			{Title: "Key", Compare: ui.By(func(e Entry) string { return e.Name }), Cell: func(e Entry) g.Node {
				return g.Group{ui.Name(e.Name), h.Div(h.Class("description"), ui.Text(o.description(e)),
					g.If(ignored(e) != "", g.Group{g.Text(" "), h.Strong(g.Text(ignored(e)))}))}
			}},
			{Title: "Value", Wide: true, Cell: renderEntry},
			{Title: "Source", Compare: ui.By(func(e Entry) kmsg.ConfigSource { return e.Source }), Cell: func(e Entry) g.Node {
				if o.isOverride(e) {
					return ui.Badge(ui.Info, sourceName(e.Source))
				}
				return h.Span(h.Class("muted nowrap"), g.Text(sourceName(e.Source)))
			}},
			{Title: "Default", Cell: func(e Entry) g.Node { return g.If(o.isOverride(e), o.renderDefault(e)) }},
			{Cell: func(e Entry) g.Node {
				buttons := g.If(isEditable(e), ui.Row(
					g.If(o.isOverride(e), ui.Form("post", o.EditURL(e.Name), ui.Hidden("reset", "1"), ui.Button(ui.Small, "Reset"))),
					g.If(ignored(e) == "", ui.ButtonLink(ui.Small, "Edit", o.EditURL(e.Name)))))
				return r.Offer(buttons, o.right(kmsg.ACLOperationAlterConfigs))
			}},
		},
	}.Render(entries))
}
