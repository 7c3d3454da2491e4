// Package subjects is the console's pages about the schema registry: subjects, their versions and the differences between them.
//
//	subjects.go  the list, and one subject;  diff.go  the difference between two schemas
//	registry.go  what a viewer may do in the registry
//	draft.go     a schema that a viewer has entered;  check.go  its form and verdict;  register.go  its registration
package subjects

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

//go:embed subjects.css
var stylesheet []byte

const (
	listPath     = "/schemas"
	subjectPath  = "/schemas/subject"
	checkPath    = "/schemas/check"
	registerPath = "/schemas/register"
)

type area struct{ Registry }

// Register adds the pages.
func Register(r *web.Router, registry Registry) {
	a := area{registry}
	r.Asset("/assets/subjects.css", stylesheet)
	r.Page(listPath, a.listPage)
	r.Page(subjectPath, a.subjectPage)
	r.PostPage(checkPath, a.draftForm, a.checkPage)
	r.Change(registerPath, a.draftForm, a.planRegister)
}

func (a area) listPage(r *web.Request) (web.Page, error) {
	header := ui.Header{Title: "Schemas", Subtitle: g.Text("A subject holds the versions of one schema.")}
	registry, err := a.Open(r)
	if errors.Is(err, schemas.ErrNoRegistry) {
		return web.Page{Title: "Schemas", Body: g.Group{ui.PageHeader(header), ui.Empty("No schema registry",
			"Schemas cannot be shown because "+err.Error()+". Set weir.registry.listener on the brokers, or give the console a registry's URL.")}}, nil
	} else if err != nil {
		return web.Page{}, err
	}
	names, err := registry.Subjects(r.Ctx)
	if err != nil {
		return web.Page{}, explain(err)
	}
	table := ui.Table[string]{
		URL: r.URL, Noun: "subjects", Sort: "subject", PageSize: 50, Search: func(name string) string { return name },
		Empty: ui.Empty("No subjects", "A serializer adds one when it first writes, and so does weir schema register."),
		Columns: []ui.Column[string]{{Title: "Subject", Compare: strings.Compare, Cell: func(name string) g.Node {
			if a.CheckRead(r, name) != nil {
				return ui.Name(name)
			}
			return ui.NameLink(ui.URL(subjectPath, "name", name), name)
		}}},
	}
	header.Actions = []g.Node{a.checkLink(r, "")}
	return web.Page{Title: "Schemas", Body: g.Group{ui.PageHeader(header), ui.Card("", table.Render(names))}}, nil
}

// explain drops the error's type, for which the page would blame the cluster.
func explain(err error) error {
	if err = schemas.Explain(err); errors.Is(err, schemas.ErrNotFound) {
		return web.NotFound("%v", err)
	}
	if errors.Is(err, schemas.ErrForbidden) {
		return web.Forbidden("%v", err)
	}
	return errors.New(err.Error())
}

// comparison is one version of a subject, beside another.
type comparison struct {
	versions    []int
	shown, base sr.SubjectSchema // base is zero for the first version
}

// readComparison takes the version before the shown one if base is 0.
func readComparison(ctx context.Context, registry *sr.Client, subject string, version, base int) (c comparison, err error) {
	if c.shown, err = registry.SchemaByVersion(ctx, subject, version); err != nil {
		return c, err
	}
	if c.versions, err = registry.SubjectVersions(ctx, subject); err != nil {
		return c, err
	}
	slices.Sort(c.versions)
	if i := slices.Index(c.versions, c.shown.Version); base == 0 && i > 0 {
		base = c.versions[i-1]
	}
	if base != 0 {
		c.base, err = registry.SchemaByVersion(ctx, subject, base)
	}
	return c, err
}

func (a area) subjectPage(r *web.Request) (web.Page, error) {
	name := r.Value("name")
	if name == "" {
		return web.Page{}, web.Invalid("Choose a subject.")
	}
	version, versionErr := r.Int("version", schemas.Latest, 1, math.MaxInt32)
	base, baseErr := r.Int("base", 0, 1, math.MaxInt32)
	registry, err := a.Open(r)
	if err := cmp.Or(versionErr, baseErr, err); err != nil {
		return web.Page{}, err
	}
	denial := a.CheckRead(r, name)
	if denial != nil && version == schemas.Latest { // a particular version may be readable as another one's reference
		return web.Page{}, denial
	}
	c, err := readComparison(r.Ctx, registry, name, int(version), int(base))
	if err != nil {
		return web.Page{}, explain(err)
	}
	var options []ui.Option
	for _, v := range slices.Backward(c.versions) {
		options = append(options, ui.Option{Value: ui.ID(v), Label: "Version " + ui.ID(v)})
	}
	body := g.Group{
		ui.PageHeader(ui.Header{
			Crumbs: []ui.Link{{Label: "Schemas", URL: listPath}}, Title: name,
			Subtitle: g.Text(ui.Count(len(c.versions), "version")),
			Actions:  []g.Node{g.If(denial == nil, a.checkLink(r, name))},
		}),
		ui.Toolbar(subjectPath, ui.Hidden("name", name),
			ui.Select(ui.Field{Label: "Version", Name: "version", Value: ui.ID(c.shown.Version)}, options...),
			ui.Select(ui.Field{Label: "Compare with", Name: "base", Value: r.Value("base")}, append([]ui.Option{{Label: "The one before"}}, options...)...),
			ui.Button(ui.Primary, "Show")),
	}
	if c.base.Version != 0 {
		title := fmt.Sprintf("Changes from version %d to %d", c.base.Version, c.shown.Version)
		body = append(body, ui.Card(title, renderDiff(withReferences(c.base.Schema), withReferences(c.shown.Schema))))
	}
	level := registry.Compatibility(sr.WithParams(r.Ctx, sr.DefaultToGlobal), name)[0]
	references := a.renderReferences(r, registry, c.shown)
	return web.Page{Title: name, Body: append(body, versionCard(c.shown, level, references))}, nil
}

// renderReferences leaves out the links to subjects that the registry hides from the viewer. Most of these have no
// topic, so brokers report no rights for them.
func (a area) renderReferences(r *web.Request, registry *sr.Client, s sr.SubjectSchema) g.Group {
	if len(s.References) == 0 {
		return nil
	}
	visible, err := registry.Subjects(sr.WithParams(r.Ctx, sr.ShowDeleted))
	return g.Map(s.References, func(ref sr.SchemaReference) g.Node {
		subject := schemas.Qualify(ref.Subject, s.Subject)
		target := ui.NameLink(ui.URL(subjectPath, "name", subject, "version", ui.ID(ref.Version)), ref.Subject)
		if err == nil && !a.Shared && !slices.Contains(visible, subject) {
			target = ui.Name(ref.Subject)
		}
		return h.Div(ui.Code(ref.Name), ui.Textf(" is version %d of ", ref.Version), target)
	})
}

// withReferences returns the text to compare, since a version may change only its references.
func withReferences(s sr.Schema) string {
	var text strings.Builder
	for _, r := range s.References {
		fmt.Fprintf(&text, "// %s is version %d of %s\n", r.Name, r.Version, r.Subject)
	}
	return text.String() + schemas.Indent(s.Schema)
}

func versionCard(s sr.SubjectSchema, level sr.CompatibilityResult, references g.Group) g.Node {
	compatibility := ui.Text(level.Level.String())
	if level.Err != nil {
		compatibility = ui.Muted("unknown: " + schemas.Explain(level.Err).Error())
	}
	return ui.Card("Version "+ui.ID(s.Version), ui.Stack(
		ui.Facts(ui.Fact{Label: "Id", Value: g.Text(ui.ID(s.ID))}, ui.Fact{Label: "Type", Value: g.Text(s.Type.String())},
			ui.Fact{Label: "Compatibility", Value: compatibility}, ui.Fact{Label: "References", Value: g.If(len(references) > 0, references)}),
		ui.Pre(schemas.Indent(s.Schema.Schema))))
}
