package schema

// Resolver is a Schema that can be written without references.
type Resolver interface {
	// Resolve returns the same schema with each referenced type defined at its first use.
	Resolve() (Schema, error)
}

// NewChecker is a Schema whose format has faults that are tolerated only in schemas that are already stored.
type NewChecker interface {
	// CheckNew returns an error if the schema has such a fault, and previous does not. That may be nil.
	CheckNew(previous Schema) error
}

// LenientReader is a Schema whose format has other rules under the compatibility policy LENIENT.
type LenientReader interface {
	// CheckReadsLeniently is CheckReads under those rules.
	CheckReadsLeniently(writer Schema) []Reason
}

// Misreader is a Schema whose format can take the data of another version for other values, without an error.
type Misreader interface {
	// FindMisreads returns where this schema would do so with the data of writer. The successor is the version that
	// has followed writer, and may be this one.
	FindMisreads(writer, successor Schema) []Reason
}

// PartialValidator is a Schema whose format has parts that Validate cannot check.
type PartialValidator interface {
	// CheckDecidable returns an error that names such a part, if the schema has one.
	CheckDecidable() error
}

// TimedEncoder is a Schema whose format has patterns.
type TimedEncoder interface {
	// EncodeTimed is Encode with an Overtime, and so also takes values that need one.
	EncodeTimed(value []byte, clock Clock) ([]byte, error)
}
