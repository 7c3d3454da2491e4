package schema

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// File is a schema to register or check.
type File struct {
	Path       string
	Type       string   // "" to derive it from the file
	References []string // NAME=SUBJECT:VERSION
}

func (f File) read() (s sr.Schema, err error) {
	for _, text := range f.References {
		reference, err := schemas.ParseReference(text)
		if err != nil {
			return s, cli.Misusef("--reference %v", err)
		}
		s.References = append(s.References, reference)
	}
	if s.Schema, err = schemas.ReadFile(f.Path); err != nil {
		return s, err
	}
	isWrapped, err := schemas.Complete(&s)
	if err != nil {
		return s, fmt.Errorf("%s: %w", f.Path, err)
	}
	found, isSure := s.Type, true
	if !isWrapped {
		found, isSure = schemas.GuessType(f.Path, s.Schema)
	}
	s.Type = found
	switch {
	case f.Type == "" && !isSure:
		if err := schemas.CheckJSON(s.Schema); err != nil {
			return s, fmt.Errorf("%s: %w", f.Path, err)
		}
		return s, cli.Misusef(`the format of %s is unclear, as its "type" is neither "record" nor "object"; add --type avro or --type json`, f.Path)
	case f.Type != "" && s.Type.UnmarshalText([]byte(f.Type)) != nil:
		return s, cli.Misusef("--type %.40q: it can be avro, protobuf or json", f.Type)
	}
	return s, nil
}

// explain names the file of an invalid schema.
func (f File) explain(s sr.Schema, err error) error {
	if !schemas.HasCode(err, sr.ErrInvalidSchema) {
		return schemas.Explain(err)
	}
	return fmt.Errorf("%s: %w", f.Path, schemas.Explain(err))
}

// Register adds a schema to a subject, unless the subject has it.
func (s Session) Register(ctx context.Context, subject string, f File) error {
	if s.DryRun {
		if err := s.Check(ctx, subject, 0, f); err != nil {
			return err
		}
		return s.EndDryRun()
	}
	schema, err := f.read()
	if err != nil {
		return err
	}
	s.AnnounceCluster()
	id, err := s.Registry.RegisterSchema(ctx, subject, schema, -1, -1)
	if err != nil {
		return f.explain(schema, err)
	}
	found, err := s.Registry.LookupSchema(ctx, subject, schema)
	if err != nil {
		return fmt.Errorf("the schema is registered with id %d, but its version is unknown: %w", id, schemas.Explain(err))
	}
	s.Reportf("The schema is version %d of %s, with id %d.", found.Version, subject, found.ID)
	return s.PrintData(versionTable(found))
}

// Check fails unless a schema is compatible with a version of the subject, or for 0 with those that a registration checks.
func (s Session) Check(ctx context.Context, subject string, version int, f File) error {
	schema, err := f.read()
	if err != nil {
		return err
	}
	_, err = s.Registry.SubjectVersions(ctx, subject)
	isNew := schemas.HasCode(err, sr.ErrSubjectNotFound) && version == 0
	if isNew {
		s.Hint("any valid schema passes, because %v", s.explain(ctx, subject, err))
	} else if err != nil {
		return s.explain(ctx, subject, err)
	}
	draft := sr.SubjectSchema{Subject: subject, Schema: schema}
	result, err := schemas.CheckCompatible(ctx, s.Registry, draft, cmp.Or(version, schemas.ByLevel), isNew)
	if err != nil {
		return f.explain(schema, err)
	}
	t := cli.Table{Columns: []string{"subject", "compatible", "reasons"}}
	t.Add(subject, result.Is, short.List(result.Messages))
	if err := s.PrintData(t); err != nil {
		return err
	}
	if result.Is {
		s.Reportf("%s is compatible with %s.", f.Path, subject)
		return nil
	}
	s.Reportf("%s is not compatible with %s:", f.Path, subject)
	for _, reason := range result.Messages {
		s.Reportf("  %s", reason)
	}
	return cli.Exit(1)
}
