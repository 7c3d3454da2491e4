package decode

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/big"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protowire"

	"weir/internal/ops/admin/schemas"
)

const avroOrder = `{"type":"record","name":"Order","namespace":"shop","fields":[
	{"name":"id","type":"long"}, {"name":"status","type":{"type":"enum","name":"Status","symbols":["OK","FAILED"]}},
	{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}},
	{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}}, {"name":"day","type":{"type":"int","logicalType":"date"}},
	{"name":"clock","type":{"type":"int","logicalType":"time-millis"}}, {"name":"ratio","type":"float"}, {"name":"raw","type":"bytes"},
	{"name":"history","type":{"type":"array","items":"Status"}}, {"name":"tags","type":{"type":"map","values":["null","string","boolean"]}},
	{"name":"next","type":["null","shop.Order"]}]}`

func encodeAvroOrder(t testing.TB) []byte {
	amount, _ := new(big.Rat).SetString("-12345678901234567890.10")
	at := time.Date(2026, 1, 31, 14, 0, 0, 0, time.UTC)
	data, err := avro.MustParse(avroOrder).Encode(map[string]any{
		"id": int64(9007199254740993), "status": "FAILED", "amount": amount, "at": at, "day": at, "clock": 90 * time.Minute, "ratio": float32(0.1),
		"raw": []byte{0xff}, "history": []string{"OK", "FAILED"}, "tags": map[string]any{"名": "张伟"}, "next": nil,
	})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

const decodedAvroOrder = `avro {"id":9007199254740993,"status":"FAILED","amount":-12345678901234567890.10,"at":"2026-01-31T14:00:00.000Z",` +
	`"day":"2026-01-31","clock":"01:30:00.000","ratio":0.1,"raw":"/w==","history":["OK","FAILED"],"tags":{"名":"张伟"},"next":null}`

const protoOrder = `syntax = "proto3"; package shop;
import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; import "google/protobuf/struct.proto";
import "confluent/type/decimal.proto"; import "confluent/meta.proto";
message Other { message Inner { string name = 1; } }
message Order {
	enum Status { option allow_alias = true; OK = 0; FINE = 0; FAILED = 1; }
	uint64 order_id = 1 [(confluent.field_meta) = { doc: "x" }]; Status status = 2; confluent.type.Decimal amount = 3;
	google.protobuf.Timestamp at = 4; google.protobuf.Int64Value count = 5; map<int32, string> tags = 6; repeated Order parts = 7;
	optional string note = 8; repeated sint32 deltas = 9; google.protobuf.Struct extra = 10;
}`

const (
	protoPayload = "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01" + "\x1a\x06\x0a\x02\x27\x42\x18\x02" + "\x22\x02\x08\x3c" + "\x2a\x02\x08\x07" +
		"\x32\x05\x08\x01\x12\x01a" + "\x4a\x02\x01\x04"
	decodedProtoOrder = `protobuf {"order_id":18446744073709551615,"status":"OK","amount":100.50,"at":"1970-01-01T00:01:00Z","count":7,` +
		`"tags":{"1":"a"},"parts":[],"deltas":[-1,2]}`
)

// fromFiles writes the files, given as name and text, into a new working directory.
func fromFiles(t *testing.T, flags map[string]string, files ...string) (*Decoder, error) {
	t.Chdir(t.TempDir())
	for i := 0; i < len(files); i += 2 {
		if err := os.WriteFile(files[i], []byte(files[i+1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return FromFlags(func(name string) string { return flags[name] }, nil)
}

func withSchema(t *testing.T, name, text, message string) *Decoder {
	t.Helper()
	d, err := fromFiles(t, map[string]string{"value-schema": name, "value-message": message}, name, text)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAvroFile(t *testing.T) {
	d, data := withSchema(t, "order.json", "\ufeff"+strings.ReplaceAll(avroOrder, "\n", "\r\n"), ""), string(encodeAvroOrder(t))
	expect(t, decodeValue(d, data), decodedAvroOrder)
	expect(t, decodeValue(d, "\x00\x00\x00\x00\x09"+data), decodedAvroOrder)
	expect(t, decodeValue(d, data+"x"), "error: 1 bytes follow the value")
	expect(t, decodeValue(d, data[:len(data)-3]), "error: the data ends inside a value")
	expect(t, decodeValue(d, "\x02\x08"), "error: no enum symbol 4")
}

func TestProtobufFile(t *testing.T) {
	d := withSchema(t, "order.proto", protoOrder, "Order")
	expect(t, decodeValue(d, protoPayload), decodedProtoOrder)
	expect(t, decodeValue(d, "\x10\x05\xf8\x01\x01"), `protobuf {"order_id":0,"status":5,"tags":{},"parts":[],"deltas":[],"@unknown":"+AEB"}`)
	expect(t, decodeValue(d, "\x1a\x7f"), "error: it is not a shop.Order")
	d = withSchema(t, "order.proto", protoOrder, "")
	expect(t, decodeValue(d, protoPayload), "error: --value-message; the file has Other, Order, Other.Inner")
	expect(t, decodeValue(d, "\x00\x00\x00\x00\x09\x02\x02"+protoPayload), decodedProtoOrder)
	expect(t, decodeValue(d, "\x00\x00\x00\x00\x09\x04\x00\x00\x0a\x01a"), `protobuf {"name":"a"}`)
	expect(t, decodeValue(d, "\x00\x00\x00\x00\x09\x02\x01"), "error: no message with the indexes [-1]")
}

func TestSchemasThatOnlyRegistriesAccept(t *testing.T) {
	const wrongDefault = `{"type":"record","name":"a-b","fields":[{"name":"default","type":"string","default":null}]}`
	expect(t, decodeValue(withSchema(t, "s.avsc", wrongDefault, ""), "\x02a"), `avro {"default":"a"}`)
	const spelledOutMap = `syntax = "proto3"; message M { repeated .M.TagsEntry tags = 1; optional int32 n = 2;
		message TagsEntry { option map_entry = true; string key = 1; string value = 2; } }`
	expect(t, decodeValue(withSchema(t, "s.proto", spelledOutMap, ""), "\x0a\x06\x0a\x01a\x12\x01b"), `protobuf {"tags":{"a":"b"}}`)
}

func TestAvroAsSpecified(t *testing.T) {
	for _, c := range []struct{ fieldType, data, want string }{
		{`{"type":"bytes","logicalType":"decimal","precision":64,"scale":127}`, "\x02\x01", `"AQ=="`},
		{`{"type":"bytes","logicalType":"decimal","scale":2}`, "\x02\x01", `"AQ=="`},
		{`{"type":"bytes","logicalType":"decimal","precision":"4","scale":"2"}`, "\x02\x01", `"AQ=="`},
		{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":3}`, "\x01", `"AQ=="`},
		{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":2,"scale":1}`, "\xff", `-0.1`},
		{`{"type":"record","name":"S","namespace":null,"fields":[{"name":"a","type":"int","order":"ASCENDING"}]}`, "\x02", `{"a":1}`},
		{`["null",{"type":"record","name":"map","fields":[{"name":"a","type":["null","map"]}]}]`, "\x02\x02\x00", `{"a":{"a":null}}`},
		{`["null",{"type":"record","name":"error","fields":[{"name":"a","type":["null","error"]}]}]`, "\x02\x02\x00", `{"a":{"a":null}}`},
		{`{"type":"array","items":"int"}`, "\x03\x04\x02\x04\x02\x06\x00", `[1,2,3]`},
	} {
		d := withSchema(t, "s.avsc", `{"type":"record","name":"R","fields":[{"name":"f","type":`+c.fieldType+`}]}`, "")
		expect(t, decodeValue(d, c.data), `avro {"f":`+c.want+`}`)
	}
	expect(t, decodeValue(withSchema(t, "s.avsc", `"int"`, ""), "\x80\x80\x80\x80\x10"), "error: an int has the value 2147483648")
	d := withSchema(t, "s.avsc", `"bytes"`, "")
	expect(t, decodeValue(d, "\x06abc"), `avro "YWJj"`)
	expect(t, decodeValue(d, "\x00\x00\x00\x00\x09abc"), `avro "YWJj"`)
}

func TestCommonTypesNeedNoReference(t *testing.T) {
	text := `syntax = "proto3";`
	for _, path := range []string{"google/type/dayofweek.proto", "google/type/interval.proto"} {
		text += `import "` + path + `";`
	}
	d := withSchema(t, "s.proto", text+"message M { google.type.DayOfWeek day = 1; google.type.Interval open = 2; }", "")
	expect(t, decodeValue(d, "\x08\x01\x12\x02\x0a\x00"), `protobuf {"day":"MONDAY","open":{"start_time":"1970-01-01T00:00:00Z"}}`)
}

func TestSchemaFilesReadNoOtherFiles(t *testing.T) {
	files := []string{
		"a.proto", `syntax = "proto3"; import "common/b.proto"; message A { B b = 1; }`, "b.proto", `syntax = "proto3"; message B { int32 n = 1; }`,
		"near.proto", `syntax = "proto3"; import "b.proto"; message A { B b = 1; }`, "loop.proto", `syntax = "proto3"; import "loop.proto";`,
		"a.avsc", `{"type":"array","items":"B"}`, "b.avsc", `{"type":"record","name":"B","fields":[{"name":"c","type":"C"}]}`,
		"c.avsc", `{"type":"fixed","name":"C","size":1}`, "pasted.avsc", `{“type”: “string”}`, "s.json", `{"type":"object"}`, "empty.avsc", "\n",
		"comment.json", "\n// an order\n{}",
	}
	for _, tc := range [][3]string{
		{"a.proto,b.proto", "\x0a\x02\x08\x01", `protobuf {"b":{"n":1}}`},
		{"near.proto", "", `error: the import "b.proto" is not among`},
		{"loop.proto,loop.proto", "", "error: imports itself"},
		{"a.avsc,b.avsc,c.avsc", "\x02a\x00", `avro [{"c":"YQ=="}]`},
		{"a.avsc", "", `error: "B"`},
		{"pasted.avsc", "", "error: pasted.avsc"},
		{"comment.json", "", "error: comment.json: line 2 is not JSON"},
		{"empty.avsc", "", "error: empty.avsc is empty"},
		{"s.json", "\x00\x00\x00\x00\x01{ }", "json-schema {}"},
	} {
		if d, err := fromFiles(t, map[string]string{"value-schema": tc[0]}, files...); err != nil {
			expect(t, Value{Raw: []byte(tc[0]), Err: err}, tc[2])
		} else {
			expect(t, decodeValue(d, tc[1]), tc[2])
		}
	}
}

func TestExpansionIsBounded(t *testing.T) {
	doubling := `{"type":"record","name":"R0","fields":[]}`
	for i := 1; i < 60; i++ {
		doubling = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i, doubling, i-1)
	}
	var nested []byte
	for range 2 * maxDepth {
		nested = protowire.AppendBytes([]byte{0x3a}, nested)
	}
	for _, tc := range [][4]string{
		{"s.avsc", `{"type":"array","items":"null"}`, string(binary.AppendVarint(nil, 1<<62)), "expands to more than"},
		{"s.avsc", doubling, "", "expands to more than"},
		{"s.avsc", `{"type":"record","name":"R","fields":[{"name":"r","type":["null","R"]}]}`, strings.Repeat("\x02", 1000), "nested more than"},
		{"s.avsc", `"bytes"`, string(binary.AppendVarint(nil, 1<<62)), "ends inside a value"},
		{"s.avsc", `"bytes"`, strings.Repeat("a", maxBytes+1), "more than the 16 MiB"},
		{"s.proto", protoOrder, string(nested), "nested more than"},
		{"s.proto", protoOrder, strings.Repeat("\x3a\x00", maxProtoMessages), "more than 50000 messages"},
		{"s.proto", protoOrder, string(protowire.AppendBytes([]byte{0x4a}, make([]byte, maxProtoValues))), "1000000 values"},
		{"s.proto", protoOrder, "\x1a\x06\x18\xff\xff\xff\xff\x07", "a scale beyond"},
	} {
		message := map[string]string{"s.proto": "Order"}[tc[0]]
		expect(t, decodeValue(withSchema(t, tc[0], tc[1], message), tc[2]), "error: "+tc[3])
	}
}

func fuzzPayload(t *testing.T, s schema, data []byte) {
	if text, err := s.decode(data, selector{indexes: []int{1}}); err == nil && (!json.Valid(text) || len(text) > newOutput(data).limit) {
		t.Errorf("%q became %.200q", data, text)
	}
}

func FuzzPayload(f *testing.F) {
	f.Add(encodeAvroOrder(f))
	f.Add([]byte(protoPayload))
	avroSchema, avroErr := compileAvro(source{"a", avroOrder}, nil)
	protoSchema, protoErr := compileProto(source{"p", protoOrder}, nil)
	if avroErr != nil || protoErr != nil {
		f.Fatal(avroErr, protoErr)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		fuzzPayload(t, avroSchema, data)
		fuzzPayload(t, protoSchema, data)
	})
}

func FuzzSchema(f *testing.F) {
	f.Add(avroOrder, encodeAvroOrder(f))
	f.Add(protoOrder, []byte(protoPayload))
	f.Add(`message A { extensions 5 to 9; } message B { optional group G = 1 { required A a = 2; } oneof o { float f = 3; } }`, []byte("\x0b\x12\x00\x0c"))
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		guessed, _ := schemas.GuessType("file", text)
		if s, err := compile(formatOf(guessed), source{"file", text}, nil); err == nil {
			fuzzPayload(t, s, data)
		}
	})
}
