package schema

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/admin/schemas"
	"weir/internal/cli"
	"weir/internal/tool/internal/short"
)

// Delete deletes a version of a subject, or all for 0, after a confirmation.
func (s Session) Delete(ctx context.Context, subject string, version int, permanent bool) error {
	shown, err := s.findVersions(withDeleted(ctx, permanent), subject, version)
	if err != nil {
		return err
	}
	if err := s.Print(versionTable(shown...)); err != nil {
		return err
	}
	what := short.Count(len(shown), "version") + " of " + subject
	if permanent {
		s.Errorf("Records with these ids can never be decoded again, unless another subject has the same schema.")
		what += " permanently"
	}
	if err := s.Confirm(ctx, "delete %s", what); err != nil {
		return err
	}
	current, err := s.findVersions(withDeleted(ctx, permanent), subject, version)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(shown, current, func(a, b sr.SubjectSchema) bool { return a.ID == b.ID }) {
		return cli.Failf("The versions of %s have changed meanwhile. Nothing was deleted.", subject)
	}
	s.AnnounceCluster()
	err = s.remove(ctx, subject, version, sr.SoftDelete) // the API requires it before a permanent deletion
	if permanent && (err == nil || schemas.HasCode(err, sr.ErrSubjectSoftDeleted) || schemas.HasCode(err, sr.ErrSchemaVersionSoftDeleted)) {
		err = s.remove(ctx, subject, version, sr.HardDelete)
	}
	if err != nil {
		return schemas.Explain(err)
	}
	s.Reportf("Deleted %s.", what)
	return nil
}

func (s Session) findVersions(ctx context.Context, subject string, version int) ([]sr.SubjectSchema, error) {
	if version == 0 {
		all, err := s.Registry.Schemas(ctx, subject)
		return all, s.explain(ctx, subject, err)
	}
	one, err := s.Registry.SchemaByVersion(ctx, subject, version)
	return []sr.SubjectSchema{one}, s.explain(ctx, subject, err)
}

func (s Session) remove(ctx context.Context, subject string, version int, how sr.DeleteHow) error {
	if version != 0 {
		return s.Registry.DeleteSchema(ctx, subject, version, how)
	}
	_, err := s.Registry.DeleteSubject(ctx, subject, how)
	return err
}
