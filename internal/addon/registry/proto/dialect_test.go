package proto

import (
	"strings"
	"testing"

	"weir/internal/addon/registry/schema"
)

const (
	plainMessage = " message M { optional int32 a = 1; }"
	enumMessage  = " message M { E a = 1; }"
)

// tolerated are schemas that compilers refuse. Each value sets field 1 of the first message to 1.
var tolerated = []struct{ text, value string }{
	{proto3 + `import "rules.proto"; message M { int32 a = 1 [(rules).int32 = {gt: -1, lt: 9}]; }`, `{"a":1}`},
	{`import "x.proto"; extend x.X { optional x.Y y = 9; } service S { rpc F (x.X) returns (M); }` + plainMessage,
		`{"a":1}`},
	{`import "google/type/date.proto"; import "google/type/date.proto";` + plainMessage, `{"a":1}`},
	{proto3 + `message M { int32 a = 1; google.protobuf.Timestamp t = 2; .google.type.Date d = 3; }`, `{"a":1}`},
	{proto3 + `package db-1.public.2024_orders; message M { int32 a = 1; .db-1.public.2024_orders.M m = 2; }`,
		`{"a":1}`},
	{proto3 + `package 1db; message my-row { int32 a-b = 1; map<string, my-row> 2nd = 2; }`, `{"a-b":1}`},
	{"option (doc) = \"two\nlines \\d\";" + plainMessage, `{"a":1}`},
	{`option java_package = 1; option (confluent.file_meta).tags = 1; option other = X;` + plainMessage, `{"a":1}`},
	{`message M { optional int32 a = 1 [default = "1"]; optional string b = 2 [packed = true]; }`, `{"a":1}`},
	{proto3 + `message M { reserved 1; reserved "a"; int32 a = 1 [default = 5]; extensions 9; }`, `{"a":1}`},
	{proto3 + `message M { oneof none {} oneof o { int32 a = 1; } int32 b_c = 2; int32 bC = 3; }`, `{"a":1}`},
	{proto3 + `enum D { NONE = 0; } enum E { NONE = 0; ON = 1; on = 2; }` + enumMessage, `{"a":"ON"}`},
	{proto3 + `enum E { ON = 1; YES = 1; } enum Empty {}` + enumMessage, `{"a":"YES"}`},
	{proto3 + `enum E { option allow_alias = true; OFF = 0; ON = 1; }` + enumMessage, `{"a":"ON"}`},
}

func TestToleratedSchemas(t *testing.T) {
	for _, c := range tolerated {
		t.Run("", func(t *testing.T) {
			s := mustParse(t, c.text)
			expectText(t, s.Text(), c.text)
			expectText(t, mustParse(t, strings.ReplaceAll(c.text, ";", " ;\n")).Keys().Exact, s.Keys().Exact)
			for _, form := range []string{c.text, s.Normalized(), s.Serialized()} {
				other := mustParse(t, form)
				expectText(t, verdict(other, s), "")
				if record, err := other.Encode([]byte(c.value), ""); string(record) != "\x00\x08\x01" {
					t.Errorf("%s: got %q, %v", form, record, err)
				}
			}
		})
	}
}

func TestToleranceHidesNoChange(t *testing.T) {
	expectText(t, verdict(mustParse(t, "package a-b;"), mustParse(t, "package a_b;")), " PACKAGE_CHANGED")
	expectText(t, deserialize(t, mustParse(t, "package a-b.1c;")).GetPackage(), "a-b.1c")
	if mustParse(t, `option (a) = "x,";`).Keys().Normalized == mustParse(t, `option (a) = "x;";`).Keys().Normalized {
		t.Error("an undeclared option is ignored")
	}
}

func TestReferenceWithAnotherName(t *testing.T) {
	reference := schema.Reference{Name: "shop.N", Text: "package shop; message N {}"}
	s := mustParse(t, `import "n.proto"; message M { optional shop.N n = 1; }`, reference)
	expectText(t, strings.Join(deserialize(t, s).Dependency, " "), "shop.N")
}
