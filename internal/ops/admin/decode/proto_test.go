package decode

import (
	"strings"
	"testing"

	"weir/internal/addon/registry/proto"
	formats "weir/internal/addon/registry/schema"
)

func TestProtobufEncodesWhatIsDecoded(t *testing.T) {
	const text = `import "google/protobuf/any.proto"; import "google/protobuf/struct.proto"; import "google/protobuf/timestamp.proto";
		import "google/protobuf/wrappers.proto"; import "confluent/type/decimal.proto";
		enum Status { OK = 0; }
		message Lists { repeated confluent.type.Decimal prices = 1; map<bool, float> flags = 2; map<sint64, bytes> raw = 3; }
		message Strict { required int32 n = 1; }
		message M { optional uint64 order_id = 1; optional Status Status = 2; optional Lists lists = 3; optional google.protobuf.Any any = 4;
			optional google.protobuf.Value value = 5; optional google.protobuf.Timestamp at = 6; optional google.protobuf.Int64Value count = 7;
			oneof o { M next = 8; string note = 9; } optional Strict strict = 10; }`
	s, err := proto.Parse(formats.Source{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	d := withSchema(t, "s.proto", text, "")
	for _, c := range [][2]string{
		{`{"order_id":18446744073709551615,"Status":"OK","value":null,"at":"2026-01-31T14:00:00Z","count":7,"note":"é"}`},
		{`{"lists":{"prices":[100.50,-1.28,128,0,-0.001],"flags":{"false":0.1,"true":"NaN"},"raw":{"-1":"/w==","0":""}}}`},
		{`{"any":{"type_url":"a/B","value":"CAE="},"value":{"a":[1]},"at":{"seconds":999999999999,"nanos":0},"@unknown":"+AEB"}`},
		{`{"orderId":"1","Status":0,"note":null}`, `protobuf {"order_id":1,"Status":"OK"}`},
		{`{"next":{"order_id":-1}}`, "error: next: order_id: -1 is not a valid uint64"},
		{`{"order_id":1,"orderId":2}`, "error: given twice"},
		{`{"order_id":1,"order_id":2}`, "error: the same key twice"},
		{`{"order_id":1,"@unknown":"CAI="}`, "error: order_id: the field is given twice"},
		{`{"@unknown":"CAI="}`, `protobuf {"order_id":2}`},
		{`{"lists":{"raw":{"1":"","1.0":""}}}`, "error: the key 1 is given twice"},
		{`{"lists":{"flags":{"1":1}}}`, "error: 1 is not a valid bool"},
		{`{"order_id":1e1,"at":"2026-01-31 15:00+01"}`, `protobuf {"order_id":10,"at":"2026-01-31T14:00:00Z"}`},
		{`{"at":"2026-01-31 14:00:00"}`, `error: (such as "2026-01-31T14:00:00Z", with a zone)`},
		{`{"absent":1}`, "error: absent: M has no such field"},
		{`{"Status":5}`, "error: has no value"},
		{`{"next":{},"note":""}`, "error: in the oneof o"},
		{`{"strict":{}}`, `error: field "strict.n": it is required`},
		{`{"lists":{"prices":[1e9999]}}`, "error: not a decimal number"},
		{`{"lists":{"flags":{"true":null}}}`, "error: null is not a valid float"},
		{`{} }`, "error: text follows"},
		{strings.Repeat(`{"next":`, 300) + "{}" + strings.Repeat("}", 300), "error: levels of nesting"},
	} {
		if c[1] == "" {
			c[1] = "protobuf " + c[0]
		}
		if data, err := s.Encode([]byte(c[0]), "M"); err != nil {
			expect(t, Value{Raw: []byte(c[0]), Err: err}, c[1])
		} else {
			expect(t, decodeValue(d, "\x00\x00\x00\x00\x01"+string(data)), c[1])
		}
	}
}

func TestProtobufIndexesAfterMaps(t *testing.T) {
	const file = `syntax = "proto3";

message Event {
  map<string, string> labels = 1;

  message Paid {
    int64 paid = 1;
  }
  message Refunded {
    int64 refunded = 1;
  }
  message Noted {
    string note = 1;
  }
}
`
	handwritten := "// Events\n" + file
	fromGo := strings.ReplaceAll(file, "}\n  message", "}\n\n  message")
	const either = "it is a Event.Refunded or a Event.Paid"
	for _, c := range []struct {
		name, text    string
		idIgnored     bool
		index         int
		payload, want string
	}{
		{"first", handwritten, false, 0, "\x08\x07", `{"paid":7}`},
		{"second", handwritten, false, 1, "\x08\x07", `{"refunded":7}`},
		{"unknown field", handwritten, false, 1, "\x10\x07", `{"refunded":0,"@unknown"`},
		{"only a counted map fits", handwritten, false, 2, "\x08\x07", `{"refunded":7}`},
		{"only a counted map is in range", handwritten, false, 3, "\x0a\x01a", `{"note":"a"}`},
		{"out of range", handwritten, false, 4, "", "no message with the indexes"},
		{"printed by an older version", file, false, 1, "\x08\x07", either},
		{"printed, but clear", file, false, 2, "\x0a\x01a", `{"note":"a"}`},
		{"sent by Go", fromGo, false, 1, "\x08\x07", either},
		{"local file", handwritten, true, 1, "\x08\x07", either},
	} {
		s, err := compileProto(source{name: "e.proto", text: c.text}, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.decode([]byte(c.payload), selector{indexes: []int{0, c.index}, idIgnored: c.idIgnored})
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}

func TestProtobufUntidyEnums(t *testing.T) {
	const text = `syntax = "proto3"; enum A { ON = 1; } enum B { ON = 0; } message M { A a = 1; B b = 2; }`
	expect(t, decodeValue(withSchema(t, "m.proto", text, ""), "\x10\x00"), `protobuf {"a":0,"b":"ON"}`)
}
