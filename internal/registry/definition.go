package registry

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"weir/internal/registry/schema"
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

// digest returns the GUID that follows from the definition. As the standard has it, the type is not part of it.
func (d Definition) digest() string {
	input := []byte(d.Text)
	for _, r := range d.References {
		input = binary.BigEndian.AppendUint32(append(input, r.Name+r.Subject...), uint32(r.Version))
	}
	return hashGUID(append(append(input, d.Metadata...), d.RuleSet...))
}

func hashGUID(input []byte) string {
	sum := md5.Sum(input)
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:])
}

// Version is one version of a subject. Those of a State must not be changed.
type Version struct {
	Subject Subject
	Number  int32
	ID      int32
	GUID    string
	Deleted bool // softly
	Definition
}
