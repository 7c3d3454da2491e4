package decode

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/addon/registry/avro"
	"weir/internal/common/base/jsonappend"
)

// Value is a decoded key or value.
type Value struct {
	Format Format
	Raw    []byte // nil for Null
	// Text is Raw for the format Text, nil for Null and Binary, and otherwise JSON without spaces or needless escapes.
	Text   []byte
	Schema string // names the schema that decoded it, if any
	Err    error  // why it could not be decoded; Format is then Text or Binary
	// Warning says why Text may not be what the writer meant.
	Warning error
	// Branches are those of Avro's unions, which Text does not show. See Decoder.WithBranches.
	Branches []avro.Branch
}

// IsJSON reports whether Text is JSON.
func (v Value) IsJSON() bool { return v.Format != Null && v.Format != Text && v.Format != Binary }

// AppendText appends Text, or hex digits for binary data, or nothing for null.
func (v Value) AppendText(dst []byte) []byte {
	if v.Format == Binary {
		return hex.AppendEncode(dst, v.Raw)
	}
	return append(dst, v.Text...)
}

// Record is a record with its decoded key and value.
type Record struct {
	Raw        *kgo.Record
	Key, Value Value
}

// Err returns why the value or the key could not be decoded, or nil.
func (r *Record) Err() error {
	switch {
	case r.Value.Err != nil:
		return fmt.Errorf("value: %w", r.Value.Err)
	case r.Key.Err != nil:
		return fmt.Errorf("key: %w", r.Key.Err)
	}
	return nil
}

// AppendJSON appends the record as one JSON object, without a line break. The timestamp is in milliseconds.
func (r *Record) AppendJSON(dst []byte) []byte {
	dst = AppendString(append(dst, `{"topic":`...), r.Raw.Topic)
	dst = strconv.AppendInt(append(dst, `,"partition":`...), int64(r.Raw.Partition), 10)
	dst = strconv.AppendInt(append(dst, `,"offset":`...), r.Raw.Offset, 10)
	dst = strconv.AppendInt(append(dst, `,"timestamp":`...), r.Raw.Timestamp.UnixMilli(), 10)
	dst = r.Value.appendMembers(r.Key.appendMembers(dst, "key"), "value")
	return append(r.AppendHeaders(append(dst, `,"headers":`...)), '}')
}

// AppendHeaders appends the headers as a JSON array, because their names may repeat.
func (r *Record) AppendHeaders(dst []byte) []byte {
	dst = append(dst, '[')
	for _, h := range r.Raw.Headers {
		name := []byte(h.Key)
		dst = Value{Format: Text, Raw: name, Text: name}.appendMembers(append(jsonappend.Comma(dst), '{'), "key")
		dst = append(Plain(h.Value).appendMembers(dst, "value"), '}')
	}
	return append(dst, ']')
}

// appendMembers appends NAME, then NAMEFormat unless it is plain text or JSON, NAMEError, and NAMEBase64 if NAME is not exact.
func (v Value) appendMembers(dst []byte, name string) []byte {
	dst = v.appendShown(appendName(dst, name))
	if v.Format == Null {
		return dst
	}
	if v.Format != Text && v.Format != JSON {
		dst = AppendString(appendName(dst, name+"Format"), string(v.Format))
	}
	if !v.isExact() {
		dst = appendBase64(appendName(dst, name+"Base64"), v.Raw)
	}
	if v.Err != nil {
		dst = AppendString(appendName(dst, name+"Error"), v.Err.Error())
	}
	return dst
}

func (v Value) appendShown(dst []byte) []byte {
	switch v.Format {
	case Null:
		return append(dst, "null"...)
	case Binary:
		return append(v.AppendText(append(dst, '"')), '"')
	case Text:
		return AppendString(dst, string(v.Text))
	}
	return append(dst, v.Text...)
}

// isExact reports whether a reader gets Raw back by taking a JSON string for its text, and other JSON as it stands.
func (v Value) isExact() bool {
	if v.Format == JSON {
		return bytes.Equal(v.Text, v.Raw) && v.Text[0] != '"' && string(v.Text) != "null"
	}
	return v.Format == Text && utf8.Valid(v.Raw)
}

func appendBase64(dst, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), data), '"')
}
