package registry

import (
	"cmp"
	"slices"
)

// DeleteVersion returns a version and the records that delete it. A permanent deletion must follow a soft one.
func (s *State) DeleteVersion(subject Subject, number int32, permanent bool) (*Version, []Record, error) {
	v, err := s.Version(subject, number, permanent || number != Latest)
	switch {
	case err != nil:
		return nil, nil, err
	case permanent && !v.Deleted:
		return nil, nil, Errorf(VersionNotSoftDeleted, "Version %d of subject '%s' must be soft-deleted first", v.Number, subject)
	case !permanent && v.Deleted:
		return nil, nil, Errorf(VersionSoftDeleted, "Version %d of subject '%s' is soft-deleted; add permanent=true to remove it", v.Number, subject)
	}
	versions := []*Version{v}
	if err := cmp.Or(s.checkWritable(subject), s.checkUnreferenced(versions, permanent)); err != nil {
		return nil, nil, err
	}
	if permanent {
		return v, s.purge(versions), nil
	}
	return v, []Record{v.encode(true)}, nil
}

// DeleteSubject returns the versions of a subject and the records that delete them, its configuration and its mode.
func (s *State) DeleteSubject(subject Subject, permanent bool) ([]*Version, []Record, error) {
	all, err := s.Versions(subject, true)
	switch {
	case err != nil:
		return nil, nil, err
	case permanent && s.IsLive(subject):
		return nil, nil, Errorf(SubjectNotSoftDeleted, "Subject '%s' must be soft-deleted first", subject)
	case !permanent && !s.IsLive(subject):
		return nil, nil, Errorf(SubjectSoftDeleted, "Subject '%s' is soft-deleted; add permanent=true to remove it", subject)
	}
	versions := s.history(subject, permanent)
	if err := cmp.Or(s.checkWritable(subject), s.checkUnreferenced(versions, permanent)); err != nil {
		return nil, nil, err
	}
	var records []Record
	switch {
	case permanent:
		records = s.purge(versions)
	case s.cleared:
		// A DELETE_SUBJECT record could replace the one that an earlier CLEAR_SUBJECT depends on.
		for _, v := range slices.Backward(versions) {
			records = append(records, v.encode(true))
		}
	default:
		// It covers the deleted versions too, because compaction drops the record that deleted them.
		records = []Record{newRecord(keyDeleteSubject, subject, deleteSubjectValue{subject.String(), all[len(all)-1].Number})}
	}
	for _, kind := range []keyType{keyConfig, keyMode} {
		records = append(records, s.tombstones(key{kind: kind, subject: subject})...)
	}
	return versions, records, nil
}

// DeleteContext returns the records that remove an empty context from the list. Its ids stay used.
func (s *State) DeleteContext(context string) ([]Record, error) {
	if s.hasSchemas(context) {
		return nil, Errorf(ContextNotEmpty, "The context has schemas; delete its subjects permanently first")
	}
	return s.tombstones(key{kind: keyContext, subject: Subject{Context: context}}), nil
}

// checkUnreferenced refuses to delete versions that others need. A soft-deleted schema is still read by its id, so it keeps
// its references from being removed.
func (s *State) checkUnreferenced(versions []*Version, permanent bool) error {
	for _, v := range versions {
		for referrer := range s.Referrers(v) {
			if (permanent || !referrer.Deleted) && !slices.Contains(versions, referrer) {
				advice := "delete that schema first"
				if permanent {
					advice = "delete that schema permanently first"
				}
				return Errorf(StillReferenced, "Version %d of subject '%s' is referenced by the schema with id %d; %s",
					v.Number, v.Subject, referrer.ID, advice)
			}
		}
	}
	return nil
}

// purge returns the records that remove versions of one subject, newest first because it may refer to the others.
func (s *State) purge(versions []*Version) []Record {
	records := s.saveHighestID(versions[0].Subject.Context)
	for _, v := range slices.Backward(versions) {
		records = append(records, s.tombstones(v.key())...)
	}
	return records
}
