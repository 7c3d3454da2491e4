// Package decode turns the keys and values of records into text that people and filters can read. weir consume and the
// console share it. Decoding never fails: what cannot be decoded keeps its bytes and carries the cause.
//
// Records and schemas are untrusted. They choose neither a host nor a file, and the work that they cause is bounded.
//
//	decode.go    Decoder: which format a key or value has
//	options.go   flags and client properties
//	value.go     decoded records, as text and as JSON
//	verify.go    whether such JSON still shows its bytes
//	json.go      JSON in one normal form
//	internal.go  the topics of the coordinators
//	schema.go    what the schema formats share, and schema files
//	registry.go  fetches and caches schemas
//	avro.go      Avro as JSON
//	proto.go     chooses a Protobuf message;  protojson.go  messages as JSON
package decode

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/twmb/franz-go/pkg/sr"
	"weir/internal/addon/registry/avro"

	"weir/internal/common/protocol/batch"
	"weir/internal/ops/admin/schemas"
)

// Format is how a key or value is encoded.
type Format string

// Formats that a user can choose.
const (
	Auto    Format = "auto"
	Text    Format = "text"
	JSON    Format = "json"
	Binary  Format = "hex"
	Int16   Format = "int16"
	Int32   Format = "int32"
	Int64   Format = "int64"
	Float32 Format = "float32"
	Float64 Format = "float64"
)

// Formats that follow from the record or its schema.
const (
	Null       Format = "null"
	Avro       Format = "avro"
	Protobuf   Format = "protobuf"
	JSONSchema Format = "json-schema"
	Internal   Format = "internal"
)

// Formats returns the names that ParseFormat accepts.
func Formats() []string {
	return []string{"auto", "text", "json", "hex", "int16", "int32", "int64", "float32", "float64"}
}

// ParseFormat returns the format with this name, and Auto for "".
func ParseFormat(name string) (Format, error) {
	switch name = strings.ToLower(cmp.Or(name, string(Auto))); {
	case slices.Contains(Formats(), name):
		return Format(name), nil
	case name == string(Avro), name == string(Protobuf), name == string(JSONSchema):
		return "", fmt.Errorf("%s needs no format: it is recognized with a schema registry or a schema file", name)
	}
	return "", fmt.Errorf("the format %.40q is not one of %s", name, strings.Join(Formats(), ", "))
}

// Decoder decodes records. It is safe for concurrent use, and its zero value decodes all that needs no schema.
type Decoder struct {
	registry   *registry // nil for none
	discovered bool      // the user has not named the registry, so data that only seems to have a schema id must stay readable
	keepsLines bool      // see KeepingLines
	key, value part

	notesBranches bool // see WithBranches
}

// part says how to decode keys, or values.
type part struct {
	format  Format
	file    schema // nil for none
	message string // of a Protobuf file; "" if the record or the file decides
}

// WithFormats returns a decoder that takes keys and values to have these formats. It shares d's schemas.
func (d *Decoder) WithFormats(key, value Format) *Decoder {
	return &Decoder{registry: d.registry, discovered: d.discovered, key: part{format: key}, value: part{format: value}}
}

// WithBranches returns a decoder that fills Value.Branches, for a caller who encodes an edited copy.
func (d *Decoder) WithBranches() *Decoder {
	noting := *d
	noting.notesBranches = true
	return &noting
}

// KeepingLines returns a decoder that takes JSON on one line for text. That spares a caller who prints it unchanged
// the cost of parsing it.
func (d *Decoder) KeepingLines() *Decoder {
	keeping := *d
	keeping.keepsLines = true
	return &keeping
}

// KeepsLine reports quickly whether a record without headers is sure to decode to its own bytes, without an error.
func (d *Decoder) KeepsLine(topic string, key, value []byte) bool {
	_, isInternal := internalTypes(topic)
	return d.keepsLines && !isInternal && d.key.isAuto() && d.value.isAuto() && isPrintable(key) && isPrintable(value)
}

// Decode decodes a record. The result refers to r's bytes.
func (d *Decoder) Decode(ctx context.Context, r *kgo.Record) *Record {
	out := new(Record)
	d.DecodeInto(ctx, r, out)
	return out
}

// DecodeInto is Decode that overwrites out.
func (d *Decoder) DecodeInto(ctx context.Context, r *kgo.Record, out *Record) {
	*out = Record{Raw: r}
	if types, ok := internalTypes(r.Topic); ok {
		out.Key, out.Value = types.decode(r.Key, r.Value)
	}
	if out.Key.Format == "" || !d.key.isAuto() {
		out.Key = d.decode(ctx, d.key, r.Key, lastHeader(r, batch.KeySchemaHeader))
	}
	if out.Value.Format == "" || !d.value.isAuto() {
		out.Value = d.decode(ctx, d.value, r.Value, lastHeader(r, batch.ValueSchemaHeader))
	}
}

func (p part) isAuto() bool { return p.file == nil && (p.format == "" || p.format == Auto) }

func lastHeader(r *kgo.Record, name string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}

func (d *Decoder) decode(ctx context.Context, p part, data, idHeader []byte) Value {
	switch {
	case data == nil:
		return Value{Format: Null}
	case p.file != nil:
		return decodeWithFile(p, data, idHeader)
	case p.isAuto():
		return d.detect(ctx, data, idHeader)
	case p.format == Text:
		return Value{Format: Text, Raw: data, Text: data}
	case p.format == Binary:
		return Value{Format: Binary, Raw: data}
	case p.format == JSON:
		text, err := normalizeJSON(data)
		return result(JSON, "", data, text, err)
	}
	return decodeNumber(p.format, data)
}

func result(format Format, schema string, data, text []byte, err error) Value {
	if err == nil {
		return Value{Format: format, Schema: schema, Raw: data, Text: text}
	}
	v := Plain(data)
	if v.Err = err; schema != "" {
		v.Err = fmt.Errorf("%s: %w", schema, err)
	}
	return v
}

func (d *Decoder) detect(ctx context.Context, data, idHeader []byte) Value {
	f, ok := parseFrame(data, idHeader)
	if !ok && d.keepsLines && bytes.IndexByte(data, '\n') < 0 && bytes.IndexByte(data, '\r') < 0 && IsText(data) {
		return Value{Format: Text, Raw: data, Text: data}
	}
	if !ok {
		return guess(data)
	}
	s, err := d.registry.lookup(ctx, f.id)
	if errors.Is(err, schemas.ErrNoRegistry) || err != nil && d.discovered {
		text, jsonErr := normalizeJSON(f.payload)
		switch v := guess(data); {
		case jsonErr == nil && (text[0] == '{' || text[0] == '['):
			return result(JSONSchema, f.id.String(), data, text, nil)
		case !f.inHeader && (v.Format == Int64 || data[1] != 0): // more likely a number, or other binary data
			if errors.Is(err, schemas.ErrUnavailable) || errors.Is(err, schemas.ErrForbidden) {
				v.Err = fmt.Errorf("%s: %w", f.id, err) // it may have a schema after all, so a filter must not drop it
			}
			return v
		}
	}
	if errors.Is(err, schemas.ErrNotFound) && !f.inHeader && len(data) == 8 {
		return guess(data)
	}
	if err != nil {
		return result("", f.id.String(), data, nil, err)
	}
	var warning error
	which := selector{warn: func(err error) { warning = err }}
	if d.notesBranches {
		which.branches = new([]avro.Branch)
	}
	text, err := decodeFramed(s, f, which)
	if err != nil && d.discovered && !f.inHeader && len(data) == 8 {
		return guess(data)
	}
	v := result(s.format(), f.id.String(), data, text, err)
	v.Warning = warning
	if d.notesBranches && err == nil {
		v.Branches = *which.branches
	}
	return v
}

// schemaID is a schema's number or its GUID.
type schemaID struct {
	number int
	guid   string
}

func (id schemaID) String() string { return "schema " + cmp.Or(id.guid, strconv.Itoa(id.number)) }

// frame is Confluent's wire format: a magic byte and a schema id, before the payload or in a header. For Protobuf, the
// indexes of the message within its file follow the id.
type frame struct {
	id       schemaID
	inHeader bool
	afterID  []byte
	payload  []byte
}

func parseFrame(data, idHeader []byte) (frame, bool) {
	var wire sr.ConfluentHeader
	if idHeader != nil {
		if number, guid, rest, err := wire.DecodeIDOrGUID(idHeader); err == nil {
			return frame{id: schemaID{number, guid}, inHeader: true, afterID: rest, payload: data}, true
		}
	}
	number, rest, err := wire.DecodeID(data)
	return frame{id: schemaID{number: number}, afterID: rest, payload: rest}, err == nil && number > 0 && number <= math.MaxInt32
}

// guess decodes data that names no schema.
func guess(data []byte) Value {
	v := Plain(data)
	switch {
	case v.Format == Text && startsLikeJSON(data):
		if text, err := normalizeJSON(data); err == nil || errors.Is(err, errTooLarge) {
			return result(JSON, "", data, text, err)
		}
	case v.Format == Text, len(data) != 4 && len(data) != 8, data[0] != 0 && data[0] != 0xff:
	case len(data) == 4: // counts, ids and times leave their first byte empty, which hashes and floats rarely do
		return decodeNumber(Int32, data)
	default:
		return decodeNumber(Int64, data)
	}
	return v
}

// Plain returns data as null, text or binary. It suits the values of headers.
func Plain(data []byte) Value {
	switch {
	case data == nil:
		return Value{Format: Null}
	case IsText(data):
		return Value{Format: Text, Raw: data, Text: data}
	}
	return Value{Format: Binary, Raw: data}
}

// IsText reports whether data has no control characters but line breaks and tabs, and is UTF-8 apart from as few bytes
// as the accents of a Latin-1 text.
func IsText(data []byte) bool {
	invalid := 0
	for i := skipPrintable(data); i < len(data); {
		if c := data[i]; c >= ' ' && c <= '~' || c == '\t' || c == '\r' || c == '\n' {
			i++
			continue
		}
		c, size := utf8.DecodeRune(data[i:])
		if unicode.IsControl(c) {
			return false
		}
		if i += size; size == 1 {
			invalid++
		}
	}
	return invalid == 0 || invalid <= max(2, len(data)/5) && 2*invalid < len(data)
}

func isPrintable(data []byte) bool {
	return !slices.ContainsFunc(data[skipPrintable(data):], func(c byte) bool { return c < ' ' || c > '~' })
}

// skipPrintable returns the length of a prefix that has only the bytes from ' ' to '~'. It tests eight at a time: the
// subtraction sets the top bit of a smaller byte, and the addition that of a larger one.
func skipPrintable(data []byte) int {
	const each = 0x0101010101010101
	rest := data
	for ; len(rest) >= 8; rest = rest[8:] {
		word := binary.LittleEndian.Uint64(rest)
		if (word|(word-' '*each)|(word+each))&(0x80*each) != 0 {
			break
		}
	}
	return len(data) - len(rest)
}

// decodeNumber reads a big-endian number, as Kafka's serializers write it.
func decodeNumber(format Format, data []byte) Value {
	var text []byte
	switch size := len(data); {
	case format == Int16 && size == 2:
		text = strconv.AppendInt(nil, int64(int16(binary.BigEndian.Uint16(data))), 10)
	case format == Int32 && size == 4:
		text = strconv.AppendInt(nil, int64(int32(binary.BigEndian.Uint32(data))), 10)
	case format == Int64 && size == 8:
		text = strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(data)), 10)
	case format == Float32 && size == 4:
		text = appendFloat(nil, float64(math.Float32frombits(binary.BigEndian.Uint32(data))), 32)
	case format == Float64 && size == 8:
		text = appendFloat(nil, math.Float64frombits(binary.BigEndian.Uint64(data)), 64)
	default:
		return result("", "", data, nil, fmt.Errorf("%d bytes are not the size of the format %s", size, format))
	}
	return result(format, "", data, text, nil)
}
