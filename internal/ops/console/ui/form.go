package ui

import (
	"maps"
	"net/url"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// Form returns a form whose fields stand below each other. The method is "get" or "post".
func Form(method, action string, content ...g.Node) g.Node {
	return h.Form(h.Class("form"), h.Method(method), h.Action(action), g.Group(content))
}

// Toolbar returns a GET form whose fields stand side by side. With [AutoSubmit] it needs no button.
func Toolbar(action string, content ...g.Node) g.Node {
	return h.Form(h.Class("toolbar"), h.Method("get"), h.Action(action), g.Group(content))
}

// AutoSubmit is an attribute for a GET form: a change of a field updates the page and its URL in place.
func AutoSubmit() g.Node { return h.Data("auto", "") }

// Fields sets the fields of a form side by side where there is room.
func Fields(fields ...g.Node) g.Node { return h.Div(h.Class("fields"), g.Group(fields)) }

// Hidden returns a hidden field.
func Hidden(name, value string) g.Node {
	return h.Input(h.Type("hidden"), h.Name(name), h.Value(value))
}

// HiddenValues returns hidden fields for all values but the named ones.
func HiddenValues(values url.Values, except ...string) g.Node {
	var fields g.Group
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(except, name) {
			fields = append(fields, g.Map(values[name], func(value string) g.Node { return Hidden(name, value) }))
		}
	}
	return fields
}

// Field describes an input.
type Field struct {
	Label       string
	Name        string
	Value       string
	Type        string // of an Input: "text" by default
	Placeholder string
	Hint        string
	Required    bool
}

func (f Field) wrap(control func(...g.Node) g.Node, children ...g.Node) g.Node {
	return h.Label(h.Class("field"),
		h.Span(h.Class("field-label"), Text(f.Label)),
		control(h.Name(f.Name), g.If(f.Required, h.Required()), g.If(f.Placeholder != "", h.Placeholder(f.Placeholder)), g.Group(children)),
		g.If(f.Hint != "", h.Span(h.Class("field-hint"), Text(f.Hint))),
	)
}

// verbatim keeps browsers from correcting what is typed.
func verbatim() g.Node {
	return g.Group{g.Attr("spellcheck", "false"), g.Attr("autocapitalize", "off")}
}

// Input returns a field of one line. In a posted form, do not turn autocomplete off: Back would empty the field.
func Input(f Field, attrs ...g.Node) g.Node {
	switch f.Type {
	case "":
		f.Type = "text"
	case "number": // a browser's own field refuses 1,000, or reads it as 1
		f.Type, attrs = "text", append(attrs, g.Attr("inputmode", "numeric"))
	}
	return f.wrap(h.Input, h.Type(f.Type), h.Value(f.Value), g.Group(attrs), verbatim())
}

// TextArea returns a field of several lines.
func TextArea(f Field, rows int, attrs ...g.Node) g.Node {
	// The parser drops the first newline.
	return f.wrap(h.Textarea, h.Rows(ID(rows)), g.Group(attrs), verbatim(), g.Text("\n"+f.Value))
}

// Option is a choice of Select or Radios.
type Option struct {
	Value string
	Label string
}

// Select returns a drop-down list in which f.Value is selected.
func Select(f Field, options ...Option) g.Node {
	return f.wrap(h.Select, g.Map(options, func(o Option) g.Node {
		return h.Option(h.Value(o.Value), g.If(o.Value == f.Value, h.Selected()), Text(shorten(o.Label, maxNameRunes)))
	}))
}

// Radios returns radio buttons of which f.Value is checked.
func Radios(f Field, options ...Option) g.Node {
	return h.FieldSet(h.Class("field"), h.Legend(h.Class("field-label"), Text(f.Label)),
		g.Map(options, func(o Option) g.Node { return check("radio", o.Label, f.Name, o.Value, o.Value == f.Value) }),
		g.If(f.Hint != "", h.Span(h.Class("field-hint"), Text(f.Hint))),
	)
}

// Checkboxes returns a box for each value, side by side.
func Checkboxes(f Field, values, checked []string) g.Node {
	return h.FieldSet(h.Class("field"), h.Legend(h.Class("field-label"), Text(f.Label)),
		h.Div(h.Class("checks"), g.Map(values, func(v string) g.Node { return Checkbox(v, f.Name, v, slices.Contains(checked, v)) })),
		g.If(f.Hint != "", h.Span(h.Class("field-hint"), Text(f.Hint))),
	)
}

// Checkbox returns a box that sends name=value when it is checked.
func Checkbox(label, name, value string, checked bool) g.Node {
	return check("checkbox", label, name, value, checked)
}

func check(kind, label, name, value string, checked bool) g.Node {
	return h.Label(h.Class("check"), h.Input(h.Type(kind), h.Name(name), h.Value(value), g.If(checked, h.Checked())), h.Span(Text(label)))
}

// Style is the look of a button.
type Style string

// The styles. A page has at most one primary button.
const (
	Plain   Style = "button"
	Primary Style = "button primary"
	Danger  Style = "button danger"
	Small   Style = "button compact" // within rows and cards' headers
)

// Button returns a button that submits its form.
func Button(style Style, label string, attrs ...g.Node) g.Node {
	return h.Button(h.Class(string(style)), g.Group(attrs), Text(label))
}

// ButtonLink returns a link that looks like a button.
func ButtonLink(style Style, label, href string) g.Node {
	return h.A(h.Class(string(style)), h.Href(href), Text(label))
}

// PostButton returns a button that posts to action, without fields.
func PostButton(style Style, label, action string) g.Node {
	return h.Form(h.Method("post"), h.Action(action), Button(style, label))
}

// FormButtons returns the buttons that end the form of a change.
func FormButtons(cancelURL string) g.Node {
	return Row(Button(Primary, "Preview"), ButtonLink(Plain, "Cancel", cancelURL))
}

// InPlace is an attribute for a POST form: the script sends it without leaving the page, then refreshes the live regions.
// The text of an error response is shown in a banner. On a link to another view of the same page, it keeps scroll position and focus.
func InPlace() g.Node { return h.Data("in-place", "") }

// Address makes the script give a page another address, so that Back and Reload do not repeat the post that led to it.
func Address(url string) g.Node { return h.A(h.ID("page-address"), h.Href(url), g.Attr("hidden")) }

// ConfirmField is the name of the field in which a destructive change is confirmed.
const ConfirmField = "confirm"

// Confirmation describes the last step before a change.
type Confirmation struct {
	Action  string // the URL that is posted to
	Hidden  g.Node // the change's parameters
	Preview g.Node // what will happen
	Command string // the equivalent command
	Name    string // what must be typed; set for destructive changes only
	Error   string // why the last attempt was refused
	Button  string
	More    g.Node // further buttons; may be nil
	Cancel  string // a URL
}

// Confirm returns the form that confirms a change. The server must check ConfirmField itself.
func Confirm(c Confirmation) g.Node {
	style := Primary
	if c.Name != "" {
		style = Danger
	}
	return h.Form(h.Class("card confirm"), h.Method("post"), h.Action(c.Action), c.Hidden,
		c.Preview,
		g.If(c.Command != "", h.Div(h.Class("field"), h.Span(h.Class("field-label"), g.Text("Equivalent command")), Command(c.Command))),
		g.If(c.Error != "", Notice(Bad, c.Error, h.Role("alert"))),
		g.If(c.Name != "", h.Label(h.Class("field"),
			h.Span(g.Text("Type "), h.Code(h.Class("confirm-name"), g.El("bdi", Text(c.Name))), g.Text(" to confirm")),
			h.Input(h.Type("text"), h.Name(ConfirmField), h.Required(), h.AutoComplete("off"), verbatim()),
		)),
		Row(Button(style, c.Button), c.More, g.If(c.Cancel != "", ButtonLink(Plain, "Cancel", c.Cancel))),
	)
}
