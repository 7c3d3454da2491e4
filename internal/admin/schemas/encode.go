package schemas

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/registry/avro"
	"weir/internal/registry/jsonschema"
	"weir/internal/registry/proto"
	"weir/internal/registry/schema"
)

// Latest stands for a subject's newest version in requests.
const Latest = -1

// Choice names the schema to encode with.
type Choice struct {
	Subject string
	Version int    // 0 for the latest
	Message string // of a Protobuf file; "" for its first
}

// Encoder converts JSON to Confluent's wire format.
type Encoder struct {
	choice Choice
	id     int
	schema schema.Schema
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
	parsers := map[sr.SchemaType]schema.Parser{sr.TypeAvro: avro.Parse, sr.TypeProtobuf: proto.Parse, sr.TypeJSON: jsonschema.Parse}
	parsed, err := parsers[found.Type](source)
	if file, ok := parsed.(*proto.Schema); ok && err == nil && c.Message != "" {
		_, err = file.FindMessage(c.Message)
	}
	if err != nil {
		return nil, fmt.Errorf("version %d of %s: %w", found.Version, c.Subject, err)
	}
	c.Version = found.Version
	return &Encoder{c, found.ID, parsed}, nil
}

// Encode returns the schema's id followed by the encoded value.
func (e *Encoder) Encode(value []byte) ([]byte, error) {
	if !utf8.Valid(value) {
		return nil, errors.New("it is not UTF-8")
	}
	if err := json.Unmarshal(value, new(json.RawMessage)); err != nil {
		return nil, fmt.Errorf("it is not one JSON value, in which text needs double quotes: %w", err)
	}
	payload, err := e.schema.Encode(value, e.choice.Message)
	if err != nil {
		return nil, fmt.Errorf("it does not fit version %d of %s: %w", e.choice.Version, e.choice.Subject, err)
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(e.id)), payload...), nil
}
