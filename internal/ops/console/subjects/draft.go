package subjects

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/textfile"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// draft is a schema that a viewer has entered, with the registry's verdict.
type draft struct {
	subject string
	schema  sr.Schema
	base    string // the id of the schema that the form was filled with, or ""

	latest        sr.SubjectSchema // zero for a new subject
	existing      int              // the version that already has the schema, or 0
	verdict       sr.CheckCompatibilityResult
	before, after string // the texts to compare
}

func subjectOf(r *web.Request) string { return strings.TrimSpace(r.Value("subject")) }

func parseSchema(r *web.Request) (s sr.Schema, err error) {
	s.Schema, err = textfile.Decode([]byte(r.Value("schema")))
	switch {
	case err != nil:
		return s, web.Invalid("The schema cannot be read: %v.", err)
	case strings.TrimSpace(s.Schema) == "":
		return s, web.Invalid("Enter a schema.")
	case !utf8.ValidString(s.Schema):
		return s, web.Invalid("The schema is not UTF-8.")
	case len(s.Schema) > schema.MaxBytes:
		return s, web.Invalid("The console takes schemas of up to %s.", ui.Size(schema.MaxBytes))
	}
	for line := range strings.Lines(r.Value("references")) {
		line = strings.TrimSpace(strings.TrimPrefix(line, textfile.BOM))
		if line == "" {
			continue
		}
		reference, err := schemas.ParseReference(line)
		if err != nil {
			return s, web.Invalid("The reference %v.", err)
		}
		s.References = append(s.References, reference)
	}
	isWrapped, err := schemas.Complete(&s)
	if err != nil {
		return s, explainInvalid(s.Schema, err)
	}
	if !isWrapped || r.Value("type") != "" {
		s.Type, err = chooseType(r.Value("type"), s.Schema)
	}
	return s, err
}

func chooseType(name, text string) (sr.SchemaType, error) {
	format, sure := schemas.GuessType("", text)
	if name != "" {
		if err := format.UnmarshalText([]byte(name)); err != nil {
			return format, web.Invalid("The format can be avro, protobuf or json, but not %.40q.", name)
		}
		return format, nil
	}
	if sure {
		return format, nil
	}
	if err := schemas.CheckJSON(text); err != nil {
		return format, explainInvalid(text, err)
	}
	return format, web.Invalid("Choose the format, because this schema could be Avro or JSON Schema.")
}

func explainInvalid(text string, err error) error {
	return web.Invalid("The schema is not valid: %v", err)
}

// readLatest returns the zero value for a subject without versions.
func readLatest(ctx context.Context, registry *sr.Client, subject string) (sr.SubjectSchema, error) {
	latest, err := registry.SchemaByVersion(ctx, subject, schemas.Latest)
	if schemas.HasCode(err, sr.ErrSubjectNotFound) {
		return sr.SubjectSchema{}, nil
	}
	return latest, err
}

// checkDraft asks the registry about the form's schema, and changes nothing.
func (a area) checkDraft(r *web.Request) (*draft, error) {
	entered, err := parseSchema(r)
	if err != nil {
		return nil, err
	}
	d := &draft{subject: subjectOf(r), schema: entered, base: r.Value("base")}
	if err := a.CheckRead(r, d.subject); err != nil {
		return nil, err
	}
	registry, err := a.Open(r)
	if err != nil {
		return nil, err
	}
	err = d.compare(r.Ctx, registry)
	if schemas.HasCode(err, sr.ErrInvalidSchema) {
		return nil, explainInvalid(entered.Schema, fmt.Errorf("read as %s, %w", entered.Type, schemas.Explain(err)))
	}
	if err != nil {
		return nil, explain(err)
	}
	return d, nil
}

func (d *draft) compare(ctx context.Context, registry *sr.Client) (err error) {
	d.latest, err = readLatest(ctx, registry, d.subject)
	if err != nil {
		return err
	}
	if d.latest.Version != 0 {
		found, err := registry.LookupSchema(ctx, d.subject, d.schema)
		if !schemas.HasCode(err, sr.ErrSchemaNotFound) {
			d.existing = found.Version
			return err
		}
		d.before = normalize(ctx, registry, d.latest)
	}
	entered := sr.SubjectSchema{Subject: d.subject, Schema: d.schema}
	d.verdict, err = schemas.CheckCompatible(ctx, registry, entered, schemas.ByLevel, d.latest.Version == 0)
	if err != nil {
		return err
	}
	d.after = normalize(ctx, registry, entered)
	return nil
}

// normalize returns a schema as a registry stores it, so that the writer's layout does not count as a difference.
// Another registry may accept a schema that Weir cannot parse, which keeps its layout.
func normalize(ctx context.Context, registry *sr.Client, s sr.SubjectSchema) string {
	if parsed, err := schemas.Load(ctx, registry, s); err == nil {
		s.Schema.Schema = parsed.Text()
	}
	return withReferences(s.Schema)
}

func typeName(t sr.SchemaType) string { return strings.ToLower(t.String()) }
