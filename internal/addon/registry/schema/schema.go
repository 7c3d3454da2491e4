// Package schema defines what the schema registry needs from a schema format, and the limits that all formats share.
package schema

import (
	"errors"
	"fmt"

	"weir/internal/common/base/pace"
)

// Type names a format, as the REST API and the topic _schemas spell it.
type Type string

// The formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// The limits of every format.
const (
	MaxBytes      = 1 << 20   // of one schema's text
	MaxTotalBytes = 8 << 20   // of a schema with all its references
	MaxReferences = 1000      // direct and indirect
	MaxDepth      = 200       // of nesting in a schema's text or in a value
	MaxSteps      = 2_000_000 // of one comparison
	MaxReasons    = 20        // that one comparison returns
)

// ErrLimit is wrapped by the errors that a limit causes.
var ErrLimit = errors.New("limit exceeded")

// ErrTooDeep is the error for a value with more than MaxDepth levels.
var ErrTooDeep = fmt.Errorf("%w: the value has more than %d levels of nesting", ErrLimit, MaxDepth)

// ErrUndecided is what Validate returns for a record that may be valid or not.
var ErrUndecided = errors.New("the record's validity cannot be decided")

// Reference is a resolved reference.
type Reference struct {
	Name string // as the referring schema spells it: a type's full name, an import path or a URL
	Text string
}

// Source is the input of a Parser.
type Source struct {
	Text string
	// References holds the direct and indirect references, each name once, and each after those that it uses.
	References []Reference
}

// CheckSize returns an error if the source is too large to parse. Every Parser calls it first.
func (s Source) CheckSize() error {
	total := len(s.Text)
	for _, r := range s.References {
		total += len(r.Text)
	}
	switch {
	case len(s.Text) > MaxBytes:
		return fmt.Errorf("%w: the schema has %d bytes, and at most %d are allowed", ErrLimit, len(s.Text), MaxBytes)
	case len(s.References) > MaxReferences:
		return fmt.Errorf("%w: the schema has %d references, and at most %d are allowed", ErrLimit, len(s.References), MaxReferences)
	case total > MaxTotalBytes:
		return fmt.Errorf("%w: the schema and its references have %d bytes, and at most %d are allowed", ErrLimit, total, MaxTotalBytes)
	}
	return nil
}

// Parser is the type of each format's function Parse. It uses neither the network nor the disk.
type Parser func(Source) (Schema, error)

// Schema is a parsed schema. It is safe for concurrent use.
type Schema interface {
	// Text returns the text to store. Parsing it with the same references gives the same Text.
	Text() string
	// Normalized returns the text to store and match under normalize=true.
	Normalized() string
	// CheckReads returns up to MaxReasons reasons why this schema cannot read all data of writer, or none if it can.
	// A writer of another format is a reason, and so is a question that cannot be decided.
	CheckReads(writer Schema) []Reason
	// Encode converts one JSON value, in the form that weir consume prints, to the bytes that follow the schema's id in a record.
	// Only Protobuf uses message: it names the type, by default the file's first, and the result begins with that type's indexes.
	Encode(value []byte, message string) ([]byte, error)
	// Validate returns an error if a record's bytes are not a value of this schema. It takes time that is linear in
	// them, and its error has nothing of their content.
	Validate(Payload) error
}

// Payload is a record's key or value without the schema's id.
type Payload struct {
	Data       []byte // what follows the id, or the whole key or value if the id is in a header
	IDInHeader bool
	Indexes    []byte      // what follows the id in that header: Protobuf's message indexes, or nothing
	Pacer      *pace.Pacer // may be nil
	Overtime   *Overtime   // may be nil
}

// Reason is one incompatibility between a reader's schema and a writer's.
type Reason struct {
	Kind    string // such as TYPE_MISMATCH
	Path    string // the field, such as Order.customer.name; empty for the whole schema
	Message string // says "reader" and "writer", since either may be the new schema
}

func (r Reason) String() string {
	if r.Path == "" {
		return fmt.Sprintf("%s (%s)", r.Message, r.Kind)
	}
	return fmt.Sprintf("%s: %s (%s)", r.Path, r.Message, r.Kind)
}

// The reasons that all formats share.
var (
	OtherFormat = Reason{Kind: "SCHEMA_TYPE_CHANGED", Message: "the reader and the writer have different schema types"}
	TooComplex  = Reason{Kind: "TOO_COMPLEX", Message: "the schemas are too complex to compare"}
)
