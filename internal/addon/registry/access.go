package registry

import "slices"

// Operation is what a caller does to a subject.
type Operation string

// The operations. Each reads as the verb of a refusal.
const (
	Describe       Operation = "list"                   // see its name and version numbers
	Read           Operation = "read"                   // get its schemas, also by id; look up, test against or refer to them
	Write          Operation = "register schemas in"    // add a version
	Delete         Operation = "delete"                 // delete it or a version, in either way
	DescribeConfig Operation = "read the settings of"   // its configuration and mode
	AlterConfig    Operation = "change the settings of" // the same
)

// Access reports whether the caller may perform an operation. A subject without a name stands for a whole context or the
// registry, and comes only with DescribeConfig and AlterConfig.
type Access func(op Operation, subject Subject) bool

// AllowAll is the Access of a cluster without an authorizer.
func AllowAll(Operation, Subject) bool { return true }

// Check returns an error unless the operation is allowed.
func (a Access) Check(op Operation, subject Subject) error {
	switch {
	case a(op, subject):
		return nil
	case subject.Name == "":
		return Errorf(Forbidden, "Not authorized to %s the registry", op)
	}
	return Errorf(Forbidden, "Not authorized to %s subject '%s'", op, subject)
}

// MayRead reports whether the caller may read one of the versions. A schema is useless without its imports, so the
// right to read a version extends to the versions that it refers to, but not to the rest of their subjects.
func (s *State) MayRead(access Access, versions ...*Version) bool {
	seen := map[*Version]bool{}
	for queue := slices.Clip(versions); len(queue) > 0; queue = queue[1:] {
		v := queue[0]
		if access(Read, v.Subject) {
			return true
		}
		for referrer := range s.Referrers(v) {
			if !seen[referrer] {
				seen[referrer] = true
				queue = append(queue, referrer)
			}
		}
	}
	return false
}

// MayReadSome reports whether the caller may read a subject, or at least one of its versions.
func (s *State) MayReadSome(access Access, subject Subject) bool {
	return access(Read, subject) || s.MayRead(access, s.history(subject, true)...)
}

// ReadVersion is Version for a caller. One who may not read the version does not learn whether it exists.
func (s *State) ReadVersion(access Access, subject Subject, number int32, withDeleted bool) (*Version, error) {
	v, err := s.Version(subject, number, withDeleted)
	if err == nil && s.MayRead(access, v) {
		return v, nil
	}
	if denial := access.Check(Read, subject); denial != nil {
		return nil, denial
	}
	return v, err
}

// keepReadable removes the versions of the request's subject that its caller may not read.
func (s *State) keepReadable(r Request, versions []*Version) []*Version {
	if r.Access(Read, r.Subject) {
		return versions
	}
	return slices.DeleteFunc(versions, func(v *Version) bool { return !s.MayRead(r.Access, v) })
}
