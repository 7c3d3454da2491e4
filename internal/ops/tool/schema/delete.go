package schema

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry"
	"weir/internal/ops/admin/schemas"
	"weir/internal/ops/cli"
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
	what := cli.Count(len(shown), "version") + " of " + subject
	if permanent {
		s.Errorf("Records with these ids can never be decoded again, unless another subject has the same schema.")
		what += " permanently"
	}
	s.warnOfRefusals(ctx, subject)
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
	if permanent {
		err = s.removePermanently(ctx, subject, version)
	} else {
		err = s.remove(ctx, subject, version, sr.SoftDelete)
	}
	if err != nil {
		return schemas.Explain(err)
	}
	s.Reportf("Deleted %s.", what)
	return nil
}

// warnOfRefusals names the topics whose writes the deletion can stop.
func (s Session) warnOfRefusals(ctx context.Context, subject string) {
	const unknown = "If a topic enforces this subject, it will refuse new records with these ids."
	if !s.HasCluster {
		s.Errorf(unknown)
		return
	}
	topics, err := schemas.ListEnforcing(ctx, s.Client, s.Registry, registry.ParseSubject(subject))
	if len(topics) > 0 {
		s.Warnf("Producers that use these ids will fail, because the subject is enforced by %s: %s",
			cli.Count(len(topics), "topic"), cli.Some(topics))
	} else if err != nil {
		s.Warnf("%s Not all topics could be checked: %v", unknown, err)
	}
}

func (s Session) findVersions(ctx context.Context, subject string, version int) ([]sr.SubjectSchema, error) {
	if version == 0 {
		all, err := s.Registry.Schemas(ctx, subject)
		return all, s.explain(ctx, subject, err)
	}
	one, err := s.Registry.SchemaByVersion(ctx, subject, version)
	return []sr.SubjectSchema{one}, s.explain(ctx, subject, err)
}

// removePermanently makes the soft deletion only when the registry demands it, so a protected subject stays as it is.
func (s Session) removePermanently(ctx context.Context, subject string, version int) error {
	err := s.remove(ctx, subject, version, sr.HardDelete)
	if !schemas.HasCode(err, sr.ErrSubjectNotSoftDeleted) && !schemas.HasCode(err, sr.ErrSchemaVersionNotSoftDeleted) {
		return err
	}
	if err := s.remove(ctx, subject, version, sr.SoftDelete); err != nil {
		return err
	}
	return s.remove(ctx, subject, version, sr.HardDelete)
}

func (s Session) remove(ctx context.Context, subject string, version int, how sr.DeleteHow) error {
	if version != 0 {
		return s.Registry.DeleteSchema(ctx, subject, version, how)
	}
	_, err := s.Registry.DeleteSubject(ctx, subject, how)
	return err
}
