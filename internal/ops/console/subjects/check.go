package subjects

import (
	"encoding/json"
	"fmt"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// checkLink leads to the form, for a subject or for "". It promises a registration only if one is possible.
func (a area) checkLink(r *web.Request, subject string) g.Node {
	label := "Check a schema"
	if a.allowsRegistration(r) && subject == "" {
		label = "New schema"
	} else if a.allowsRegistration(r) && a.checkWrite(r, subject) == nil {
		label = "New version"
	}
	return ui.ButtonLink(ui.Plain, label, ui.URL(checkPath, "subject", subject))
}

// checkPage shows the verdict above the form. It offers to register a schema that has passed, or says why it cannot.
func (a area) checkPage(r *web.Request) (web.Page, error) {
	d, err := a.checkDraft(r)
	if err != nil {
		return web.Page{}, err
	}
	var next g.Node
	if d.existing == 0 && d.verdict.Is && !r.ReadOnly {
		next = ui.Button(ui.Primary, "Register", h.FormAction(registerPath))
		if err := a.checkWrite(r, d.subject); err != nil {
			next = ui.Muted("You cannot register it here. " + web.ErrorText(err))
		}
	}
	return renderForm(r, d.render(), next), nil
}

func (a area) draftForm(r *web.Request) (web.Page, error) {
	if r.Form.Has("schema") || subjectOf(r) == "" {
		return renderForm(r, nil, nil), nil
	}
	if err := a.fillFromLatest(r); err != nil {
		return web.Page{}, err
	}
	return renderForm(r, nil, nil), nil
}

func (a area) fillFromLatest(r *web.Request) error {
	if err := a.CheckRead(r, subjectOf(r)); err != nil {
		return err
	}
	registry, err := a.Open(r)
	if err != nil {
		return err
	}
	latest, err := readLatest(r.Ctx, registry, subjectOf(r))
	if err != nil {
		return explain(err)
	}
	if latest.Version == 0 {
		return nil
	}
	text := []byte(schemas.Indent(latest.Schema.Schema))
	if json.Valid(text) {
		text = escape.JSON(text)
	}
	var references []string
	for _, reference := range latest.References {
		references = append(references, schemas.FormatReference(reference))
	}
	r.Form.Set("schema", string(text))
	r.Form.Set("base", ui.ID(latest.ID))
	r.Form.Set("type", typeName(latest.Type))
	r.Form.Set("references", strings.Join(references, "\n"))
	return nil
}

func renderForm(r *web.Request, verdict, next g.Node) web.Page {
	const title = "Check a schema"
	field := func(label, name, hint string) ui.Field {
		return ui.Field{Label: label, Name: name, Value: r.Value(name), Hint: hint}
	}
	formats := []ui.Option{
		{Label: "Automatic"}, {Value: "avro", Label: "Avro"},
		{Value: "protobuf", Label: "Protobuf"}, {Value: "json", Label: "JSON Schema"},
	}
	form := ui.Form("post", checkPath, verdict, ui.Hidden("base", r.Value("base")),
		ui.Fields(
			ui.Input(field("Subject", "subject", "Serializers use TOPIC-value and TOPIC-key."), h.Required()),
			ui.Select(field("Format", "type", ""), formats...)),
		ui.TextArea(field("Schema", "schema", ""), 18, h.Required()),
		ui.TextArea(field("References", "references",
			"One NAME=SUBJECT:VERSION per line, for each type, import or $ref from another subject."), 2),
		ui.Row(ui.Button(ui.Plain, "Check"), next, ui.ButtonLink(ui.Plain, "Cancel", listPath)))
	header := ui.Header{
		Crumbs: []ui.Link{{Label: "Schemas", URL: listPath}}, Title: title,
		Subtitle: g.Text("A check comes before every registration, and changes nothing."),
	}
	return web.Page{Title: title, Body: g.Group{ui.PageHeader(header), ui.Card("", form)}}
}

// render returns the verdict, and the difference from the latest version.
func (d *draft) render() g.Node {
	var verdict g.Node
	switch {
	case d.existing != 0:
		return ui.Notice(ui.Info, fmt.Sprintf("The schema is already version %d of %s", d.existing, d.subject))
	case !d.verdict.Is:
		reasons := g.Map(d.verdict.Messages, func(reason string) g.Node { return h.P(ui.Textf("%.2000s", reason)) })
		verdict = ui.Notice(ui.Bad, "The schema is not compatible with "+d.subject, h.Role("alert"), reasons)
	case d.latest.Version == 0:
		verdict = ui.Notice(ui.Good, "The schema is valid, and "+d.subject+" is a new subject")
	default:
		verdict = ui.Notice(ui.Good, "The schema passes the compatibility check of "+d.subject)
	}
	if d.latest.Version == 0 {
		return g.Group{verdict, ui.Pre(d.after)}
	}
	if d.base != "" && d.base != ui.ID(d.latest.ID) {
		verdict = g.Group{verdict, ui.Notice(ui.Warn, "The latest version is not the one that you began with",
			h.P(g.Text("Make sure that your schema does not undo somebody else's change.")))}
	}
	return g.Group{verdict, h.P(ui.Textf("Changes from version %d:", d.latest.Version)), renderDiff(d.before, d.after)}
}
