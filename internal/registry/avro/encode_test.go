package avro

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/registry/schema"
)

const (
	decimal   = `[{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}]`
	timestamp = `{"type":"long","logicalType":"timestamp-millis"}`
)

// encoded holds a schema, a value, and its bytes or a part of its error.
var encoded = [][3]string{
	{`"int"`, `-1.0e1`, "\x13"},
	{`"int"`, `2147483648`, "error: expected int"},
	{`"long"`, `1.5`, "error: expected long"},
	{`"long"`, `1 2`, "error: not JSON"},
	{`"float"`, `1e40`, "error: expected float"},
	{`"string"`, "\"\xff\"", "error: not UTF-8"},
	{`"bytes"`, `"YWJj"`, "abc"},
	{`["bytes","string"]`, `"YWJj"`, "\x02\x08YWJj"},
	{`["bytes","string"]`, `{"bytes":"YWJj"}`, "\x00\x06abc"},
	{`["double","long"]`, `1`, "\x02\x02"},
	{`["null","int"]`, `"1"`, `error: expected null or int, but found "1"`},
	{union(record("n.A"), record("n.B")), `{"n.B":{}}`, "\x02"},
	{union(record("A"), record("B", field("b", `{"type":"array","items":"int"}`))), `{"b":[1,true]}`, `error: field "b[1]": expected int`},
	{`{"type":"enum","name":"E","symbols":["A","B"]}`, `"C"`, "error: one of A, B"},
	{`{"type":"fixed","name":"F","size":2}`, `"YWJj"`, "error: 2 bytes in base64"},
	{decimal, `-1.28`, "\x00\x02\x80"},
	{decimal, `"1.280"`, "\x00\x04\x00\x80"},
	{decimal, `1.281`, "error: 2 after it"},
	{decimal, `1e2`, "error: 2 digits before"},
	{timestamp, `"1970-01-01T01:00:00.001+01:00"`, "\x02"},
	{timestamp, `"1970-01-01T00:00:00.0001Z"`, "error: expected timestamp-millis"},
	{`{"type":"string","logicalType":"uuid"}`, `"a"`, "error: expected uuid"},
	{`{"type":"fixed","name":"F","size":12,"logicalType":"duration"}`, `"PT9999H"`, "error: expected duration"},
	{record("R", field("a", `["bytes","string"],"default":"\u00ff"`), field("b", `"boolean"`)), `{"b":true}`, "\x00\x02\xff\x01"},
	{record("R", field("a", `"int"`)), `{}`, `error: field "a": it is missing`},
	{record("R", field("a", `"int","default":null`)), `{}`, "error: its default, null, does not fit"},
	{record("R"), `{"a":1}`, `error: field "a": the schema has no such field`},
}

func TestEncode(t *testing.T) {
	for _, c := range encoded {
		got, err := mustParse(t, c[0]).Encode([]byte(c[1]), "")
		want, fails := strings.CutPrefix(c[2], "error: ")
		if fails != (err != nil) || fails && !strings.Contains(err.Error(), want) || !fails && string(got) != want {
			t.Errorf("%s as %s: got %q and %v, want %q", c[1], c[0], got, err, c[2])
		}
	}
}

func TestEncodingIsBounded(t *testing.T) {
	doubling := union(series(60, record("R#", field("a", `"R^","default":{}`), field("b", `"R^","default":{}`)))...)
	for _, c := range [][2]string{
		{record("R", field("a", `"R","default":{}`)), `{}`},
		{`"R60"`, `{}`},
		{record("A", field("a", union(`"A"`, record("B", field("a", `["A","B"]`))))), strings.Repeat(`{"a":`, 60) + "1" + strings.Repeat("}", 60)},
	} {
		if _, err := mustParse(t, c[0], record("R0"), doubling).Encode([]byte(c[1]), ""); !errors.Is(err, schema.ErrLimit) {
			t.Errorf("%s: got %v", c[0], err)
		}
	}
}
