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
