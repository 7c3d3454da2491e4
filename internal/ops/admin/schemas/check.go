package schemas

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/schema"
)

// CheckCompatible compares a schema with a version of its subject, or with those of ByLevel. isNew says that the
// subject has no versions. Some registries then check nothing, so the schema is parsed here.
func CheckCompatible(
	ctx context.Context, registry *sr.Client, s sr.SubjectSchema, version int, isNew bool,
) (sr.CheckCompatibilityResult, error) {
	verdict, err := registry.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), s.Subject, version, s.Schema)
	if !isNew || !errors.Is(Explain(err), ErrNotFound) {
		return verdict, err
	}
	if _, err := Load(ctx, registry, s); err != nil {
		return sr.CheckCompatibilityResult{Messages: []string{err.Error()}}, nil
	}
	return sr.CheckCompatibilityResult{Is: true}, nil
}

// Load parses a schema with its references.
func Load(ctx context.Context, registry *sr.Client, s sr.SubjectSchema) (schema.Schema, error) {
	source, err := Resolve(ctx, registry, s)
	if err != nil {
		return nil, err
	}
	return Parse(s.Type, source)
}
