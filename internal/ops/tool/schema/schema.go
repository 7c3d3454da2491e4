// Package schema is weir schema. It works with any registry that has Confluent's API.
//
//	schema.go    list and show
//	register.go  register and check
//	delete.go    delete
package schema

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/common/base/escape"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Session is one run of a command.
type Session struct {
	*short.Session
	Registry *sr.Client
	// HasCluster is false if the user has named a registry apart from the session's cluster.
	HasCluster bool
}

// explain suggests a similar subject for one that does not exist.
func (s Session) explain(ctx context.Context, subject string, err error) error {
	if !schemas.HasCode(err, sr.ErrSubjectNotFound) {
		return schemas.Explain(err)
	}
	known, _ := s.Registry.Subjects(ctx) // only for the suggestion
	if slices.Contains(known, subject+"-value") {
		return cli.Failf("there is no subject %q; did you mean %s-value?", subject, subject)
	}
	return short.NotFound("subject", subject, known, "weir schema list shows the subjects")
}

func withDeleted(ctx context.Context, deleted bool) context.Context {
	if deleted {
		return sr.WithParams(ctx, sr.ShowDeleted)
	}
	return ctx
}

// ListSubjects prints the subjects.
func (s Session) ListSubjects(ctx context.Context, deleted bool) error {
	subjects, err := s.Registry.Subjects(withDeleted(ctx, deleted))
	if err != nil {
		return schemas.Explain(err)
	}
	slices.Sort(subjects)
	t := cli.Table{Columns: []string{"subject"}}
	for _, subject := range subjects {
		t.Add(subject)
	}
	return s.Print(t)
}

// ListVersions prints the versions of a subject.
func (s Session) ListVersions(ctx context.Context, subject string, deleted bool) error {
	versions, err := s.Registry.Schemas(withDeleted(ctx, deleted), subject)
	if err != nil {
		return s.explain(ctx, subject, err)
	}
	return s.Print(versionTable(versions...))
}

func versionTable(versions ...sr.SubjectSchema) cli.Table {
	t := cli.Table{Columns: []string{"subject", "version", "id", "type", "references"}}
	for _, v := range versions {
		references := []string{}
		for _, r := range v.References {
			references = append(references, schemas.FormatReference(r))
		}
		t.Add(v.Subject, v.Version, v.ID, v.Type.String(), references)
	}
	return t
}

// Show prints a version of a subject, or the latest for 0.
func (s Session) Show(ctx context.Context, subject string, version int) error {
	found, err := s.Registry.SchemaByVersion(ctx, subject, cmp.Or(version, schemas.Latest))
	if err != nil {
		return s.explain(ctx, subject, err)
	}
	return s.printSchema(versionTable(found), found.Schema)
}

// ShowID prints the schema with an id.
func (s Session) ShowID(ctx context.Context, id int) error {
	found, err := s.Registry.SchemaByID(ctx, id)
	if err != nil {
		return schemas.Explain(err)
	}
	t := versionTable(sr.SubjectSchema{ID: id, Schema: found})
	t.Rows[0][0], t.Rows[0][1] = nil, nil // many subjects and versions can share an id
	return s.printSchema(t, found)
}

func (s Session) printSchema(t cli.Table, found sr.Schema) error {
	if s.Output != "" {
		t.Columns, t.Rows[0] = append(t.Columns, "schema"), append(t.Rows[0], found.Schema)
		return s.Print(t)
	}
	text := schemas.Indent(found.Schema)
	if json.Valid([]byte(text)) { // JSON's own escapes keep its meaning
		text = string(escape.JSON([]byte(text)))
	}
	_, err := fmt.Fprintln(s.Stdout, escape.Lines(text))
	return err
}
