package schemas

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/addon/registry/anyformat"
	"weir/internal/addon/registry/avro"
	"weir/internal/addon/registry/proto"
	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/clock"
)

// Latest stands for a subject's newest version in requests.
const Latest = -1

// ByLevel asks for a check against the versions that the subject's compatibility level names.
const ByLevel = -2

// Choice names the schema to encode with.
type Choice struct {
	Subject string
	Version int    // 0 for the latest
	Message string // of a Protobuf file; "" for its first
}

// Encoder converts JSON to Confluent's wire format.
type Encoder struct {
	choice   Choice
	id       int
	format   sr.SchemaType
	schema   schema.Schema
	hasRules bool
	former   []avro.Branch // of the value that is being edited
}

// NewEncoder fetches and parses a schema.
func NewEncoder(ctx context.Context, registry *sr.Client, c Choice) (*Encoder, error) {
	found, err := registry.SchemaByVersion(ctx, c.Subject, cmp.Or(c.Version, Latest))
	if HasCode(err, sr.ErrSubjectNotFound) {
		return nil, fmt.Errorf("there is no subject %q; weir schema register adds one", c.Subject)
	} else if err != nil {
		return nil, Explain(err)
	}
	if c.Message != "" && found.Type != sr.TypeProtobuf {
		return nil, fmt.Errorf("only Protobuf has messages to choose from, and %s is %s", c.Subject, found.Type)
	}
	source, err := Resolve(ctx, registry, found)
	if err != nil {
		return nil, err
	}
	parsed, err := Parse(found.Type, source)
	if file, ok := parsed.(*proto.Schema); ok && err == nil && c.Message != "" {
		_, err = file.FindMessage(c.Message)
	}
	if err != nil {
		return nil, fmt.Errorf("version %d of %s: %w", found.Version, c.Subject, err)
	}
	c.Version = found.Version
	return &Encoder{c, found.ID, found.Type, parsed, found.SchemaRuleSet != nil, nil}, nil
}

// Parse parses a schema whose references are resolved.
func Parse(format sr.SchemaType, source schema.Source) (schema.Schema, error) {
	return anyformat.Parse(schema.Type(format.String()), source)
}

// Choice returns what the encoder uses, always with a version.
func (e *Encoder) Choice() Choice { return e.choice }

// HasRules reports whether the schema has rules, such as the encryption of fields. Encode does not run them.
func (e *Encoder) HasRules() bool { return e.hasRules }

func (e *Encoder) String() string {
	text := fmt.Sprintf("version %d of %s (%s, id %d)", e.choice.Version, e.choice.Subject, e.format, e.id)
	if e.choice.Message != "" {
		text += ", message " + e.choice.Message
	}
	return text
}

func (e *Encoder) prefix() []byte { return binary.BigEndian.AppendUint32([]byte{0}, uint32(e.id)) }

// CanKeep reports whether data has this schema already, so that encoding it again could only lose something.
func (e *Encoder) CanKeep(data []byte) bool {
	return e.choice.Message == "" && len(data) >= 5 && slices.Equal(data[:5], e.prefix())
}

// WithBranches returns an encoder for an edited copy of a value that had these branches in its unions.
func (e *Encoder) WithBranches(former []avro.Branch) *Encoder {
	edited := *e
	edited.former = former
	return &edited
}

func (e *Encoder) encodePayload(value []byte) ([]byte, error) {
	switch s := e.schema.(type) {
	case avro.Editor:
		return s.EncodeEdited(value, e.former)
	case schema.TimedEncoder:
		return s.EncodeTimed(value, clock.System{})
	}
	return e.schema.Encode(value, e.choice.Message)
}

// Encode returns the schema's id followed by the encoded value.
func (e *Encoder) Encode(value []byte) ([]byte, error) {
	payload, err := e.encodePayload(value)
	switch {
	case err == nil:
		return append(e.prefix(), payload...), nil
	case !utf8.Valid(value):
		return nil, errors.New("it is not UTF-8")
	case !json.Valid(value):
		err = json.Unmarshal(value, new(json.RawMessage))
		return nil, fmt.Errorf("it is not one JSON value, in which text needs double quotes: %w", err)
	}
	return nil, fmt.Errorf("it does not fit version %d of %s: %w", e.choice.Version, e.choice.Subject, err)
}

// IDHeader returns the name of the header that may hold the schema id of a "key" or a "value".
func IDHeader(part string) string { return "__" + part + "_schema_id" }

// EncodeRecord replaces a record's JSON key and value. One that is null, or whose encoder is nil, stays as it is.
func EncodeRecord(r *kgo.Record, key, value *Encoder) error {
	return cmp.Or(encodePart(key, r, "key", &r.Key), encodePart(value, r, "value", &r.Value))
}

func encodePart(e *Encoder, r *kgo.Record, name string, data *[]byte) (err error) {
	if e == nil || *data == nil {
		return nil
	}
	if *data, err = e.Encode(*data); err != nil {
		return fmt.Errorf("the %s: %w", name, err)
	}
	// Consumers would prefer the id in a copied header to the new one.
	r.Headers = slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == IDHeader(name) })
	return nil
}
