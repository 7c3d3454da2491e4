package schema

// Matcher is a Schema that is stored as it was sent, so that equal schemas can have different texts.
type Matcher interface {
	Keys() Keys
	// MayMatch is a cheap test that rules out most texts with other Keys.
	MayMatch(text string) bool
	// LegacyText returns what Weir c8268af stored for the schema, or "" if records would be misread by that text.
	LegacyText(normalize bool) string
	// AsNormalizingClient returns the text by which a client writes records if it sends this one with normalize=true.
	AsNormalizingClient() string
}

// Keys identify a schema.
type Keys struct {
	// Exact ignores layout and spelling, and Normalized also the order of declarations where it has no meaning.
	// If either is equal for two schemas, and so is Imported, then a record has the same meaning under both.
	Exact, Normalized string
	// Imported describes the types that fields take from other files.
	Imported string
}
