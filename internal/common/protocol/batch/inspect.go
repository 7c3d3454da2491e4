package batch

import (
	"encoding/binary"
	"errors"

	"weir/internal/common/base/pace"
)

// The headers that may hold the id of a schema, in place of a prefix of the key or value.
const (
	KeySchemaHeader   = "__key_schema_id"
	ValueSchemaHeader = "__value_schema_id"
)

// headLen is how much an Inspector sees at least of a key, a value or a header's value.
const headLen = 256

// SchemaHeaders are the values of a record's last KeySchemaHeader and ValueSchemaHeader, or nil.
type SchemaHeaders struct{ Key, Value []byte }

// PassingID is the schema id with which a key or a value is known to pass, if that is its prefix.
type PassingID int64

// These are no ids.
const (
	NoID  PassingID = -1
	AnyID PassingID = -2 // everything passes, even without an id
)

// covers reports whether the size bytes at b[at:] pass. Null has a negative size, and always does.
func (id PassingID) covers(b []byte, at, size int) bool {
	return id == AnyID || size < 0 || size >= 5 && b[at] == 0 && PassingID(binary.BigEndian.Uint32(b[at+1:])) == id
}

// PassingIDs spare most records the call of an Inspector, which would cost more than all their other checks.
type PassingIDs struct{ Key, Value PassingID }

// Inspector sees each record of a produced batch, in the pass that validates it.
type Inspector interface {
	// Inspect must keep none of its arguments. headers is nil if the record has no headers.
	Inspect(index int32, key, value []byte, headers *SchemaHeaders)
	// PassingIDs returns what Inspect keeps up to date. A record with these prefixes, and without SchemaHeaders, may be
	// left out.
	PassingIDs() *PassingIDs
	// NeedsWhole reports whether large compressed records must be held in memory. If not, they are cut short.
	NeedsWhole() bool
	// SetPacer is called before the first record, if whole ones are needed.
	SetPacer(*pace.Pacer)
	// MemoryFor returns the most bytes that Inspect will hold for a whole record. It is not asked about small ones.
	MemoryFor(key, value []byte, headers *SchemaHeaders) int
	// Reject takes the place of Inspect for a record that cannot be checked within the node's memory.
	Reject(index int32, reason string)
	// Doubt is called after the last record. It may return ErrDoubt, which leaves the batch as it was.
	Doubt() error
	// Refusal returns a *RefusedError for a batch that must not be stored. The validation leaves that to the log, which
	// may hold the batch already.
	Refusal() error
}

// ErrDoubt means that a batch must be inspected again, by an Inspector whose knowledge is up to date.
var ErrDoubt = errors.New("a schema's id is not known yet")

// RefusedError is an Inspector's refusal of a batch that is otherwise valid.
type RefusedError struct{ *InvalidRecordError }

// Unwrap returns what the client gets.
func (e *RefusedError) Unwrap() error { return e.InvalidRecordError }

// read returns s filled from valid headers, or nil if there are none.
func (s *SchemaHeaders) read(headers Headers) *SchemaHeaders {
	if len(headers.raw) == 0 {
		return nil
	}
	*s = SchemaHeaders{}
	for h := range headers.All {
		switch string(h.Key) {
		case KeySchemaHeader:
			s.Key = h.Value
		case ValueSchemaHeader:
			s.Value = h.Value
		}
	}
	return s
}

// mayHaveSchemaHeaders looks at the lengths of the names in a record that passOrdinary has accepted. b[at:] begins
// with its number of headers.
func mayHaveSchemaHeaders(b []byte, at int) bool {
	count, at := shortVarint(b, at)
	for range count {
		var n int
		if n, at = shortVarint(b, at); n == len(KeySchemaHeader) || n == len(ValueSchemaHeader) {
			return true
		}
		n, at = shortVarint(b, at+n)
		at += max(n, 0)
	}
	return false
}

// inspectOrdinary shows a record that passOrdinary has accepted. rest begins with the length of its key.
func (v *validator) inspectOrdinary(rest []byte) {
	var key, value []byte
	n, at := shortVarint(rest, 0)
	if n >= 0 {
		key, at = rest[at:at+n], at+n
	}
	if n, at = shortVarint(rest, at); n >= 0 {
		value, at = rest[at:at+n], at+n
	}
	var headers *SchemaHeaders
	if n, at = shortVarint(rest, at); n > 0 {
		headers = v.headers.read(Headers{raw: rest[at:]})
	}
	v.p.Inspector.Inspect(v.index, key, value, headers)
}

// heads holds the beginnings of a record that is too large for the window.
type heads struct {
	key, value, name, keyHeader, valueHeader, other [headLen]byte
}

// header skips a header's value, and keeps its beginning in found if it holds the id of a schema.
func (s *skimmer) header(name []byte, room *heads, found *SchemaHeaders) {
	switch string(name) {
	case KeySchemaHeader:
		found.Key, _ = s.field(&room.keyHeader)
	case ValueSchemaHeader:
		found.Value, _ = s.field(&room.valueHeader)
	default:
		s.field(&room.other)
	}
}

// field skips a field, and returns its first bytes, copied to room, and its length. For null they are nil and -1.
func (s *skimmer) field(room *[headLen]byte) (first []byte, size int) {
	n := s.varint(5)
	if n < 0 {
		return nil, -1
	}
	first = room[:min(int(n), headLen)]
	if s.err == nil && int(n) <= s.left {
		s.err = s.win.need(len(first))
		copy(first, s.win.buf[s.win.r:s.win.w])
	}
	s.skip(int(n))
	return first, int(n)
}
