package registry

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
