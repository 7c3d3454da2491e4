package groups

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

//go:embed groups.css
var stylesheet []byte

// targets returns the choices that the group's tool has, under the names of its flags.
func targets(l group.Listed) []ui.Option {
	all := []ui.Option{
		{Value: "to-earliest", Label: "Earliest: read every record again"},
		{Value: "to-latest", Label: "Latest: skip to the end"},
		{Value: "to-datetime", Label: "The first record at or after a time"},
		{Value: "shift-by", Label: "Shift by a number of records"},
		{Value: "to-offset", Label: "An exact offset"},
	}
	if l.Kind() == group.ShareKind {
		return all[:3]
	}
	return all
}

// resettable returns the topics that a group has a position in; of a streams group, only the input with committed offsets.
func resettable(s *group.Status) []group.Topic {
	return slices.DeleteFunc(client.ByTopic(group.Sorted(s.Positions)), func(t group.Topic) bool {
		return !s.IsInput(t.Name)
	})
}

func resetForm(r *web.Request) (web.Page, error) {
	id, page := r.Value("id"), web.Page{Title: "Reset offsets"}
	w, err := watchGroup(r, id)
	if err != nil {
		return page, err
	}
	field := func(target, label, name, placeholder, hint string) g.Node {
		return h.Div(h.Class("reset-"+target),
			ui.Input(ui.Field{Label: label, Name: name, Value: r.Value(name), Placeholder: placeholder, Hint: hint}))
	}
	mustStop := len(w.Members) > 0 && !w.CanMoveWhileRunning()
	example := time.Now().UTC().Add(-time.Hour).Format(time.DateTime)
	page.Body = g.Group{
		ui.PageHeader(ui.Header{Title: page.Title, Crumbs: []ui.Link{{Label: "Groups", URL: listPath}, {Label: id, URL: link(groupPath, id)}}}),
		g.If(mustStop && !r.Form.Has("to"), ui.Notice(ui.Warn, "The group has "+ui.Count(len(w.Members), "member"),
			g.Text("Stop them first: a group of this kind can be reset only while it is empty."))),
		ui.Card("", ui.Form("post", link(resetPath, id),
			ui.Radios(ui.Field{Label: "Move to", Name: "to", Value: cmp.Or(r.Value("to"), "to-earliest")}, targets(w.Listed)...),
			field("to-datetime", "Time", "time", example, "In UTC, unless a zone such as +02:00 follows; or an age such as 15m or 7d."),
			field("shift-by", "Records", "shift", "-100", "Negative to read records again, positive to skip them."),
			field("to-offset", "Offset", "offset", "0", "The same offset for every chosen partition."),
			topicFields(r, w.Status),
			ui.Row(ui.Button(ui.Primary, "Preview"), ui.ButtonLink(ui.Plain, "Cancel", link(groupPath, id))),
		)),
	}
	return page, nil
}

func topicFields(r *web.Request, s *group.Status) g.Node {
	chosen := map[string]bool{}
	for _, name := range r.Form["topic"] {
		chosen[name] = true
	}
	topics := resettable(s)
	return g.Group{
		g.If(len(topics) > 0, h.FieldSet(h.Class("field"), h.Legend(h.Class("field-label"), g.Text("Topics and partitions")),
			h.Div(h.Class("reset-topics"), g.Map(topics, func(t group.Topic) g.Node {
				name := "partitions-" + t.Name
				return g.Group{
					ui.Checkbox(t.Name, "topic", t.Name, chosen[t.Name] || !r.Form.Has("to")),
					h.Input(h.Type("text"), h.Name(name), h.Value(r.Value(name)), h.Placeholder("all"), h.Aria("label", "Partitions of "+t.Name)),
				}
			})),
			h.Span(h.Class("field-hint"), g.Text("To choose partitions, list them with commas: 0,2")),
		)),
		g.If(s.Kind() != group.StreamsKind, ui.Input(ui.Field{
			Label: "Another topic", Name: "other", Value: r.Value("other"), Placeholder: "orders or orders:0,2",
			Hint: "Optional: one that the group has not read yet.",
		})),
	}
}

// parseMove reads the form.
func parseMove(r *web.Request, s *group.Status) (move group.Move, err error) {
	name := r.Value("to")
	if !slices.ContainsFunc(targets(s.Listed), func(o ui.Option) bool { return o.Value == name }) {
		return move, web.Invalid("A %s group cannot be reset with %q.", s.Kind(), name)
	}
	switch name {
	case "to-datetime":
		move.To = r.Value("time")
		_, err = web.ParseTime(move.To, time.Now()) // so that the error names no flag
	case "shift-by":
		move.Shift, err = parseNumber(r, "shift", -group.MaxShift)
	case "to-offset":
		move.Offset, err = parseNumber(r, "offset", 0)
	default:
		move.To = strings.TrimPrefix(name, "to-")
	}
	if err == nil {
		move.Topics, err = parseTopics(r, s)
	}
	return move, err
}

func parseNumber(r *web.Request, field string, least int64) (*int64, error) {
	if strings.TrimSpace(r.Value(field)) == "" {
		return nil, web.Invalid("Enter the %s.", field)
	}
	n, err := r.Int(field, 0, least, group.MaxShift)
	return &n, err
}

// parseTopics returns the chosen topics as values of the tool's --topic.
func parseTopics(r *web.Request, s *group.Status) ([]string, error) {
	known := map[string][]int32{}
	for _, t := range resettable(s) {
		known[t.Name] = slices.DeleteFunc(t.Partitions, func(n int32) bool {
			return s.Offset(client.Partition{Topic: t.Name, Partition: n}) < 0
		})
	}
	var values []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(r.Form["topic"]))) {
		list := strings.ReplaceAll(r.Value("partitions-"+name), ", ", ",")
		if list = strings.TrimSpace(list); list == "" && (r.Value("to") == "shift-by" || s.Kind() == group.StreamsKind) {
			list = cli.Join(known[name], ",") // both need a committed offset
		}
		values = append(values, strings.TrimSuffix(name+":"+list, ":"))
	}
	if other := strings.TrimSpace(r.Value("other")); other != "" {
		values = append(values, other)
	}
	if len(values) == 0 {
		return nil, web.Invalid("Choose at least one topic.")
	}
	return values, nil
}
