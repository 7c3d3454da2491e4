package records

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// topicSchemas is what the registry says about a topic's own subjects.
type topicSchemas struct {
	hasRegistry bool
	latest      map[part]sr.SubjectSchema
	err         error // why latest may be incomplete
}

func (a *area) readTopicSchemas(r *web.Request, topic string, parts []part) topicSchemas {
	r, cancel := r.WithTimeout(a.lookupTimeout)
	defer cancel()
	registry, err := a.registry.Open(r)
	if errors.Is(err, schemas.ErrNoRegistry) && !errors.Is(err, schemas.ErrOutOfReach) {
		return topicSchemas{}
	}
	found := topicSchemas{hasRegistry: true, latest: map[part]sr.SubjectSchema{}, err: schemas.Explain(err)}
	if err != nil {
		return found
	}
	for _, p := range parts {
		latest, err := registry.SchemaByVersion(r.Ctx, p.subject(topic), schemas.Latest)
		if err == nil {
			found.latest[p] = latest
		} else if !schemas.HasCode(err, sr.ErrSubjectNotFound) {
			found.err = schemas.Explain(err)
		}
	}
	return found
}

// preselect chooses the topic's schemas for the parts that the request says nothing about.
func (s topicSchemas) preselect(r *web.Request) {
	for p := range s.latest {
		if !r.Form.Has(string(p)) && !r.Form.Has(p.field("format")) {
			r.Form.Set(p.field("format"), schemaFormat)
		}
	}
}

func (s topicSchemas) renderFailure() g.Node {
	if s.err == nil {
		return nil
	}
	return ui.Notice(ui.Warn, "Cannot check whether this topic has a schema",
		h.P(g.Text("Text and hex are written unchanged, which may stop consumers that expect a schema.")),
		h.P(ui.Textf("Cause: %.1000s", s.err)))
}

// renderFields returns the fields that choose a part's schema, with the topic's latest one for reference.
func (s topicSchemas) renderFields(r *web.Request, topic string, p part) g.Node {
	input := func(name, placeholder string) g.Node {
		field := p.field(name)
		return ui.Input(ui.Field{Label: p.label(name), Name: field, Value: r.Value(field), Placeholder: placeholder})
	}
	content := g.Group{ui.Fields(
		input("subject", p.subject(topic)), input("version", "The latest"), input("message", "First Protobuf message"))}
	subject, summary := r.Value(p.field("subject")), p.label("schema")
	if latest, ok := s.latest[p]; ok {
		subject = cmp.Or(subject, latest.Subject)
		content = append(content,
			h.P(ui.Textf("The latest version of %s is %d (%s):", latest.Subject, latest.Version, latest.Type)),
			ui.Pre(schemas.Indent(latest.Schema.Schema)))
	}
	if subject != "" {
		summary += ": " + subject
	}
	if version := r.Value(p.field("version")); version != "" {
		summary += ", version " + version
	}
	return ui.Details(ui.Text(summary), content...)
}

// warnOfRawParts returns notices about the parts that have no schema id although consumers may expect one.
func (a *area) warnOfRawParts(r *web.Request, rec *kgo.Record) g.Node {
	raw := slices.DeleteFunc(bothParts(), func(p part) bool {
		looksEncoded := p.hasSchemaID(rec) && !isJSON(p.of(rec)) // JSON may follow an id in a header
		return p.of(rec) == nil || looksEncoded
	})
	if len(raw) == 0 {
		return nil
	}
	found := a.readTopicSchemas(r, rec.Topic, raw)
	notices := g.Group{found.renderFailure()}
	for _, p := range raw {
		subject := cmp.Or(r.Value(p.field("subject")), found.latest[p].Subject)
		expectsJSON := p.hasIDHeader(rec) && found.latest[p].Type == sr.TypeJSON
		if subject == "" || expectsJSON {
			continue
		}
		notices = append(notices, ui.Notice(ui.Warn, fmt.Sprintf("The %s does not use the schema of %s", p, subject),
			h.P(g.Text("Consumers that expect this schema cannot read the record, and may stop at it. "+
				"To encode it, go back and choose the format JSON with schema."))))
	}
	return notices
}
