package proto

import (
	"encoding/base64"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/schema"
)

const proto3 = `syntax = "proto3"; `

func mustParse(t testing.TB, text string, references ...schema.Reference) *Schema {
	t.Helper()
	s, err := Parse(schema.Source{Text: text, References: references})
	if err != nil {
		t.Fatalf("%.2000s\n%v", text, err)
	}
	return s.(*Schema)
}

func expectText(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Error(cmp.Diff(want, got))
	}
}

func serialize(t *testing.T, file *pb.FileDescriptorProto) string {
	data, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(data)
}

func deserialize(t *testing.T, s *Schema) *pb.FileDescriptorProto {
	file := new(pb.FileDescriptorProto)
	data, err := base64.StdEncoding.DecodeString(s.Serialized())
	if err := errors.Join(err, proto.Unmarshal(data, file)); err != nil {
		t.Fatal(err)
	}
	return file
}

var printed = []string{`syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import public "confluent/meta.proto";

option java_package = "com.shop";
option optimize_for = SPEED;

message Order {
  option deprecated = true;

  reserved 20 to max;
  reserved "old";

  Status Status = 9;
  optional string e_mail = 1 [json_name = "mail", (confluent.field_meta) = {doc: "é\"\n", params: [{key: "a", value: "b"}], tags: ["PII", "X"]}];
  message First {}
  map<string, First> tags = 8;
  message Second {}
  map<int32, Status> states = 3;
  repeated sint32 deltas = 4 [packed = false];

  oneof when {
    google.protobuf.Timestamp at = 6;
    bool never = 5;
  }

  message Third {}
}
enum Status {
  option allow_alias = true;

  reserved 5 to 7;

  OK = 0;
  FINE = 0 [deprecated = true];
  FAILED = -1;
}

service Shop {
  rpc Watch (Order) returns (stream Order);
  rpc Get (Order) returns (Order) {
    option deprecated = true;
  }
}
`, `syntax = "proto2";

import "google/protobuf/descriptor.proto";

option (limit) = {low: -inf, [more]: [-1, 2]};
option (label) = "a";
option (label) = "b";

message Limit {
  required double low = 1 [default = -inf];
  optional bytes raw = 2 [default = "\000\377\""];
  optional string name = 3 [default = ""];
  optional float ratio = 4 [default = 1e20];

  extensions 100 to 199 [verification = UNVERIFIED];
}

extend Limit {
  repeated int32 more = 100;
}
extend google.protobuf.FileOptions {
  optional Limit limit = 5000;
  repeated string label = 5001;
}
`, `edition = "2023";

option features.field_presence = IMPLICIT;

message M {
  reserved old;

  int32 n = 1 [features.field_presence = LEGACY_REQUIRED];
  M next = 2 [features.message_encoding = DELIMITED];
}
`}

func TestPrint(t *testing.T) {
	for _, text := range printed {
		sent := "// it's {\r\n/* \" */" + strings.ReplaceAll(text, "\n", "\t")
		s := mustParse(t, "\ufeff"+sent)
		expectText(t, s.Text(), sent)
		expectText(t, s.LegacyText(false), text)
		again := mustParse(t, s.Serialized())
		expectText(t, again.Serialized(), s.Serialized())
		expectText(t, again.Keys().Normalized, s.Keys().Normalized)
		expectText(t, mustParse(t, " "+s.Normalized()).Normalized(), s.Normalized())
	}
}

func TestDescriptorsOfProtoc(t *testing.T) {
	for _, file := range standardFiles {
		want := protodesc.ToFileDescriptorProto(file)
		s := mustParse(t, serialize(t, want))
		if want.Name = new(mainPath); !strings.HasPrefix(s.Text(), "syntax") || !proto.Equal(deserialize(t, s), want) {
			t.Errorf("%s, stored as %.20q: %s", file.Path(), s.Text(), cmp.Diff(prototext.Format(want), prototext.Format(deserialize(t, s))))
		}
		if _, err := protodesc.NewFile(deserialize(t, s), protoregistry.GlobalFiles); err != nil {
			t.Error(err)
		}
	}
}

func TestNormalize(t *testing.T) {
	a := mustParse(t, proto3+`package p; import "google/type/date.proto"; import "confluent/meta.proto";
		message M { map<string, M> m = 2; M a = 1 [(confluent.field_meta).tags = "x", (confluent.field_meta).tags = "y"]; }`)
	b := mustParse(t, proto3+`package p; import "confluent/meta.proto"; import "google/type/date.proto";
		message M { .p.M a = 1 [json_name = "a", (confluent.field_meta) = {tags: ['x', 'y']}]; repeated MEntry m = 2;
		message MEntry { option map_entry = true; string key = 1; p.M value = 2; } }`)
	expectText(t, a.Normalized(), b.Normalized())
}

func TestMessagesKeepTheirIndexes(t *testing.T) {
	s := mustParse(t, mustParse(t, printed[0]).Text())
	for _, text := range []string{s.Text(), s.Normalized(), s.Serialized()} {
		for name, want := range map[string]string{
			"": "\x00", "Order.First": "\x04\x00\x00", "Order.Second": "\x04\x00\x02",
			".shop.Order.Third": "\x04\x00\x04",
		} {
			if got, err := mustParse(t, text).Encode([]byte("{}"), name); string(got) != want {
				t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
			}
		}
	}
}

func TestUnprintableSchemasAreKept(t *testing.T) {
	unknown := &pb.FileDescriptorProto{Options: new(pb.FileOptions)}
	unknown.Options.ProtoReflect().SetUnknown([]byte("\xc0\x44\x01"))
	for _, text := range []string{
		`message M { optional group G = 1 { optional int32 n = 2; } }`,
		`option (undeclared) = 1;`, `option undeclared = 1;`, `option (confluent.file_meta) = {future: 1};`,
		proto3 + `message M { repeated AEntry a = 1; message AEntry { option map_entry = true; bool key = 1; bool value = 2; } message N {} }`,
		serialize(t, unknown),
		serialize(t, &pb.FileDescriptorProto{Syntax: new("editions"), Edition: pb.Edition_EDITION_2024.Enum()}),
	} {
		expectText(t, mustParse(t, text).Text(), text)
	}
}

func TestBuiltInImports(t *testing.T) {
	for path := range commonTypes {
		mustParse(t, `import "`+path+`";`)
	}
	mustParse(t, proto3+`import "confluent/types/decimal.proto"; message M { confluent.type.Decimal d = 1; }`)
	file := deserialize(t, mustParse(t, `option (confluent.file_meta).tags = "PII";`))
	expectText(t, string(file.Options.ProtoReflect().GetUnknown()), "\x82\x44\x05\x1a\x03PII")
}

func TestInvalidSchemas(t *testing.T) {
	references := []schema.Reference{
		{Name: "far.proto", Text: "message Far {}"}, {Name: "near.proto", Text: `import "far.proto";`},
		{Name: "loop.proto", Text: `import "loop.proto";`}, {Name: "bad.proto", Text: "message {"},
	}
	for _, c := range [][2]string{
		{" ", "is empty"},
		{"junk", "neither a .proto file nor a descriptor"},
		{`import "proto.go"; message M { optional N n = 1; }`, `"proto.go" is not among`},
		{`import "loop.proto";`, "imports itself"},
		{`import "bad.proto";`, "bad.proto: line 1, column 9"},
		{`import "near.proto"; message M { optional Gone f = 1; }`, "M.f: unknown type Gone"},
		{`import "far.proto"; message Far {}`, "conflict"},
		{`syntax = “proto3”;`, "line 1, column 10"},
		{`message M { optional int32 a = 1; optional int32 b = 1; }`, "conflicting fields"},
		{`edition = "2023"; option features.message_encoding = 1.5;`, "option features"},
		{"package a-b;\nmessage {", "line 2"},
		{proto3 + "message M {" + strings.Repeat("optional int32 a = 1;", 10_000) + "}", "declared twice"},
	} {
		if _, err := Parse(schema.Source{Text: c[0], References: references}); !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%.100s: got %v, want %s", c[0], err, c[1])
		}
	}
}

// repeat replaces # by a valid field number, and @ by the one before.
func repeat(pattern string, count int) string {
	var out strings.Builder
	for i := range count {
		out.WriteString(strings.ReplaceAll(strings.ReplaceAll(pattern, "#", fmt.Sprint(20001+i)), "@", fmt.Sprint(20000+i)))
	}
	return out.String()
}

func TestLimits(t *testing.T) {
	var diamonds []schema.Reference
	for i := range 60 {
		diamonds = append(diamonds, schema.Reference{Name: fmt.Sprint(20001 + i), Text: proto3 + repeat(`import public "#";`, i)})
	}
	for name, source := range map[string]schema.Source{
		"size":           {Text: strings.Repeat(";", schema.MaxBytes+1)},
		"messages":       {Text: strings.Repeat("message M {", 1000)},
		"option":         {Text: "option (a) = {" + strings.Repeat("a <", 1000)},
		"string parts":   {Text: "option (a) = " + strings.Repeat(`"a" /*;*/`, 1000) + ";"},
		"name":           {Text: "message " + strings.Repeat("M", 1000) + " {}"},
		"public imports": {Text: `import "20060";`, References: diamonds},
		"shared options": {Text: "message M { extensions " + repeat("#,", 1000) + `1 [(a) = "` + strings.Repeat("a", 100_000) + `"]; }`},
	} {
		if _, err := Parse(source); !errors.Is(err, schema.ErrLimit) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// shapes are schemas that grow in one direction: a beginning, a repeated part and an end.
var shapes = map[string][3]string{
	"fields":   {proto3 + "message M {", "optional M f# = #;", "}"},
	"maps":     {proto3 + "message M {", "map<bool, M> f# = #; message N# {}", "}"},
	"oneofs":   {proto3 + "message M {", "oneof o# { M f# = #; }", "}"},
	"reserved": {"message M { reserved ", `"f#",`, `"a"; }`},
	"ranges":   {"message M { extensions ", "#,", "1; }"},
	"enum":     {proto3 + "enum E { Z = 0;", "V# = #;", "}"},
	"doubling": {proto3 + "message M20000 {}", "message M# { M@ a = 1; M@ b = 2; }", ""},
	"options":  {"", `option (confluent.file_meta).tags = "#";`, ""},
	"strings":  {"", "option (a) = " + strings.Repeat(`"#" /**/`, 5) + ";", ""},
}

func parseAndCompare(t testing.TB, shape [3]string, count int) {
	s := mustParse(t, shape[0]+repeat(shape[1], count)+shape[2])
	s.Keys()
	if reasons := s.CheckReads(s); reasons != nil {
		t.Fatal(reasons)
	}
}

func TestMemoryIsLinear(t *testing.T) {
	for name, shape := range shapes {
		allocated := func(count int) uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			parseAndCompare(t, shape, count)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		if small, large := allocated(200), allocated(1600); large > 16*small {
			t.Errorf("%s: %d bytes, and %d for 8 times the size", name, small, large)
		}
	}
}

func BenchmarkShapes(b *testing.B) {
	for name, shape := range shapes {
		for _, size := range []int{100_000, 1_000_000} {
			b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) {
				for b.Loop() {
					parseAndCompare(b, shape, size/(1+len(repeat(shape[1], 1))))
				}
			})
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range printed {
		data, _ := base64.StdEncoding.DecodeString(mustParse(f, text).Serialized())
		f.Add([]byte(text), `{"tags":{"a":{}},"at":"2026-01-31T14:00:00Z","deltas":[1]}`)
		f.Add(data, `{"low":1,"raw":"AA=="}`)
	}
	for _, c := range tolerated {
		f.Add([]byte(c.text), c.value)
	}
	f.Fuzz(func(t *testing.T, data []byte, value string) {
		for _, text := range []string{string(data), base64.StdEncoding.EncodeToString(data)} {
			parsed, err := Parse(schema.Source{Text: text})
			if err != nil {
				continue
			}
			s := parsed.(*Schema)
			expectText(t, mustParse(t, s.Text()).Text(), s.Text())
			expectText(t, mustParse(t, s.Normalized()).Normalized(), s.Normalized())
			expectText(t, mustParse(t, s.Text()).Keys().Normalized, s.Keys().Normalized)
			if s.Compilable() == "" || s.AsNormalizingClient() == "" {
				t.Error("a form is empty")
			}
			for _, form := range []string{s.Normalized(), s.Serialized()} {
				other := mustParse(t, form)
				if reasons := append(s.CheckReads(other), other.CheckReads(s)...); reasons != nil {
					t.Error(reasons)
				}
			}
			if record, err := s.Encode([]byte(value), ""); err == nil {
				if _, err := readFirstMessage(s, record[1:]); err != nil {
					t.Error(err)
				}
			}
		}
	})
}
