package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"

	"weir/internal/addon/registry/schema"
)

// Reference names a version that a schema uses.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"` // in the context of the referring schema, unless it names one
	Version int32  `json:"version"`
}

// Definition is what an id stands for, with the field names of both the topic and the API.
type Definition struct {
	Type       schema.Type     `json:"schemaType,omitempty"` // empty for Avro
	References []Reference     `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
	Text       string          `json:"schema"`
}

// Format returns the type, also for Avro.
func (d Definition) Format() schema.Type { return cmp.Or(d.Type, schema.Avro) }

// canonicalize removes the differences that do not make another schema.
func (d *Definition) canonicalize() {
	if d.Type == schema.Avro {
		d.Type = ""
	}
	if len(d.References) == 0 {
		d.References = nil
	}
	d.Metadata, d.RuleSet = mergeLayers(d.Metadata), mergeLayers(d.RuleSet)
}

func (d Definition) equal(other Definition) bool {
	return d.Type == other.Type && d.Text == other.Text && slices.Equal(d.References, other.References) &&
		bytes.Equal(d.Metadata, other.Metadata) && bytes.Equal(d.RuleSet, other.RuleSet)
}

// Version is one version of a subject. Those of a State must not be changed.
type Version struct {
	Subject Subject
	Number  int32
	ID      int32
	GUID    string
	Deleted bool // softly
	// digestIsGUID is set if the record names no GUID. Release c8268af1 then gave out the digest, which still resolves.
	digestIsGUID bool
	Definition
}

// copySchema makes v another use of the schema of twin.
func (v *Version) copySchema(twin *Version) {
	v.ID, v.Definition = twin.ID, twin.Definition
	v.GUID, v.digestIsGUID = twin.GUID, twin.digestIsGUID
}
