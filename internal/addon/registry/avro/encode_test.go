package avro

import (
	"errors"
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
)

const (
	decimal   = `[{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}]`
	timestamp = `{"type":"long","logicalType":"timestamp-millis"}`
	labels    = `["string",{"type":"map","values":"string"}]`
)

var scan = record("Scan", field("code", `"bytes"`), field("note", `["null","string"]`))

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
	{`"bytes"`, `"\u00ff"`, "error: expected bytes in base64"},
	{`["bytes","string"]`, `{"bytes":"AB12"}`, "\x00\x08AB12"},
	{`["bytes","string"]`, `{"bytes":"\u0100"}`, "error: as one character each"},
	{`[{"type":"fixed","name":"F","size":2}]`, `{"F":"\u00ff\u0000"}`, "\x00\xff\x00"},
	{`[{"type":"fixed","name":"F","size":2}]`, `{"F":"YWI="}`, "error: 2 bytes as one character each"},
	{union(scan), `{"Scan":{"code":"AB12","note":null}}`, "\x00\x08AB12\x00"},
	{scan, `{"code":"YWJj","note":"a"}`, "\x06abc\x02\x02a"},
	{scan, `{"code":"\u00ff","note":{"string":"a"}}`, "\x02\xff\x02\x02a"},
	{scan, `{"code":"","note":{"string":"a"}}`, "\x00\x02\x02a"},
	{scan, `{"code":"AB12","note":{"string":"a"}}`, `error: "AB12" may be bytes in base64 or`},
	{scan, `{"code":"\u00ff","note":{"string":1}}`, `error: field "note": expected string`},
	{scan, `{"code":"","note":"a","note":"b"}`, "error: the same key twice"},
	{`"string"`, `"\ud800"`, "error: surrogate"},
	{labels, `{"string":"a"}`, "error: may be a union's wrapper"},
	{labels, `{"map":{"string":"a"}}`, "\x02\x02\x0cstring\x02a\x00"},
	{labels, `{"map":"a"}`, "\x02\x02\x06map\x02a\x00"},
	{decimal, `{"bytes":"1"}`, "\x00\x02\x31"},
	{decimal, `{"bytes":"\u00d8\u00f1"}`, "\x00\x04\xd8\xf1"},
	{decimal, `{"bytes":"12"}`, "error: 2 digits before"},
	{decimal, `{"bytes":""}`, "error: expected a decimal"},
	{decimal, `{"bytes":1}`, "\x00\x02\x64"},
	{decimal, `"1"`, "\x00\x02\x64"},
	{record("R", field("a", strings.Trim(decimal, "[]"))), `{"a":"1"}`, "error: write the number without quotes"},
	{record("R", field("a", strings.Trim(decimal, "[]"))), `{"a":"1.00"}`, "\x02\x64"},
	{timestamp, `"1970-01-01 00:00:00.001Z"`, "\x02"},
	{timestamp, `"1970-01-01 01:00 +0100"`, "\x00"},
	{timestamp, `"1970-01-01 00:00:00 UTC"`, "\x00"},
	{timestamp, `"1970-01-01 00:00:00"`, `error: (such as "2026-01-31T14:00:00Z", with a zone)`},
	{`{"type":"long","logicalType":"local-timestamp-millis"}`, `"1970-01-01 00:00"`, "\x00"},
	{`{"type":"long","logicalType":"local-timestamp-millis"}`, `"1970-01-01 00:00Z"`, "error: without a zone"},
	{`{"type":"int","logicalType":"time-millis"}`, `"00:00"`, "\x00"},
	{`{"type":"int","logicalType":"time-millis"}`, `"01:00+01"`, `error: such as "14:00:00"`},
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

func TestUnionOfLikeTypesNeedsAWrapper(t *testing.T) {
	id, note := field("id", `"int"`), field("note", `"int","default":0`)
	events := union(record("Created", id), record("Deleted", id))
	const two = "two branches"
	for _, c := range [][3]string{
		{events, `{"id":1}`, `Created and Deleted; name one in a wrapper, as in {"Deleted":…}`},
		{events, `{"Deleted":{"id":1}}`, "\x02\x02"},
		{union(record("A", id, note), record("B", id)), `{"id":1}`, two},
		{union(record("A", id), record("B", id, note)), `{"id":1}`, "\x00\x02"},
		{union(record("A", id), record("B", field("id", `"string"`))), `{"id":1}`, "\x00\x02"},
		{union(record("A", field("e", events)), `{"type":"map","values":{"type":"map","values":"int"}}`),
			`{"e":{"id":1}}`, two},
		{`[{"type":"enum","name":"A","symbols":["X"]},{"type":"enum","name":"B","symbols":["X"]}]`, `"X"`, two},
		{record("R", field("e", events+`,"default":{"id":1}`)), `{}`, "\x00\x02"},
	} {
		got, err := mustParse(t, c[0]).Encode([]byte(c[1]), "")
		if err == nil && string(got) != c[2] || err != nil && !strings.Contains(err.Error(), c[2]) {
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
