package schemas

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/schema"
)

// Resolve fetches all that a schema refers to.
func Resolve(ctx context.Context, registry *sr.Client, s sr.SubjectSchema) (schema.Source, error) {
	r := resolver{registry: registry, seen: map[string]bool{}}
	err := r.collect(sr.WithParams(ctx, sr.ShowDeleted), s)
	return schema.Source{Text: s.Schema.Schema, References: r.found}, err
}

type resolver struct {
	registry *sr.Client
	seen     map[string]bool
	found    []schema.Reference // each after its own references
	bytes    int
}

func (r *resolver) collect(ctx context.Context, s sr.SubjectSchema) error {
	if r.bytes += len(s.Schema.Schema); r.bytes > schema.MaxTotalBytes {
		return fmt.Errorf("the schema and its references have more than %d MiB", schema.MaxTotalBytes>>20)
	}
	for _, ref := range s.References {
		if r.seen[ref.Name] {
			continue
		}
		if r.seen[ref.Name] = true; len(r.seen) > schema.MaxReferences {
			return fmt.Errorf("the schema has more than %d references", schema.MaxReferences)
		}
		if ref.Subject == "" || ref.Subject == "." || ref.Subject == ".." {
			return fmt.Errorf("the reference %.100q has no valid subject", ref.Name)
		}
		found, err := r.registry.SchemaByVersion(ctx, Qualify(ref.Subject, s.Subject), ref.Version)
		if err = Explain(err); errors.Is(err, ErrUnavailable) || errors.Is(err, ErrForbidden) {
			return err
		} else if err != nil { // not wrapped: the referring schema was found
			return fmt.Errorf("version %d of the referenced subject %.100q: %s", ref.Version, ref.Subject, err.Error())
		}
		if err := r.collect(ctx, found); err != nil {
			return err
		}
		r.found = append(r.found, schema.Reference{Name: ref.Name, Text: found.Schema.Schema})
	}
	return nil
}

// Qualify puts a referenced subject that names no context into that of the referring subject.
func Qualify(subject, referrer string) string {
	rest, hasContext := strings.CutPrefix(referrer, ":.")
	if !hasContext || strings.HasPrefix(subject, ":.") {
		return subject
	}
	name, _, _ := strings.Cut(rest, ":")
	return ":." + name + ":" + subject
}

// ParseReference reads NAME=SUBJECT:VERSION.
func ParseReference(text string) (sr.SchemaReference, error) {
	name, target, _ := strings.Cut(text, "=")
	colon := strings.LastIndexByte(target, ':')
	version, err := strconv.Atoi(target[colon+1:])
	if err != nil || version < 1 || name == "" || colon < 1 {
		return sr.SchemaReference{}, fmt.Errorf(
			"%q is not of the form NAME=SUBJECT:VERSION, such as shop.Customer=customer:1", text)
	}
	return sr.SchemaReference{Name: name, Subject: target[:colon], Version: version}, nil
}

// FormatReference returns what ParseReference reads.
func FormatReference(r sr.SchemaReference) string {
	return fmt.Sprintf("%s=%s:%d", r.Name, r.Subject, r.Version)
}
