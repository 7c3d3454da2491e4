package proto

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"weir/internal/addon/registry/schema"
)

const (
	smallSchema = `syntax = "proto3";
		message Order {
			int64 id = 1; string customer = 2; optional string note = 3; double total = 4; State state = 5;
			repeated Line lines = 6; repeated int32 counts = 7; map<string, Order> parts = 8; Order next = 9;
			message Line { string sku = 1; int32 count = 2; }
		}
		enum State { NEW = 0; PAID = 1; }
		message Other { repeated fixed32 codes = 1; }`
	smallRecord = "\x00\x08\xb9\x60\x12\x0cAda Lovelace\x1a\x05fragi\x21\x00\x00\x00\x00\x00\x00\x29\x40\x28\x01" +
		"\x32\x09\x0a\x05A-100\x10\x02\x32\x09\x0a\x05B-200\x10\x01"
	oldSchema = `syntax = "proto2";
		message Old { required string id = 1; repeated group Part = 2 { required int32 n = 1; } extensions 9 to 20; }`
	oldRecord = "\x00\x0a\x01\xff\x13\x08\x01\x14\x48\x01"
)

func linkText(t testing.TB, text string) *Schema {
	t.Helper()
	s, err := Link(schema.Reference{Name: mainPath, Text: text}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func nestOrders(levels int) string {
	var data []byte
	for range levels {
		data = protowire.AppendBytes([]byte{0x4a}, data)
	}
	return "\x00" + string(data)
}

func TestValidate(t *testing.T) {
	small, old := linkText(t, smallSchema), linkText(t, oldSchema)
	edition := linkText(t, `edition = "2023";
		message M { string a = 1; string b = 2 [features.utf8_validation = NONE]; }`)
	later := linkText(t, `edition = "2024"; message M { string a = 1; }`)
	for _, c := range []struct {
		schema *Schema
		data   string
		want   error
	}{
		{small, smallRecord, nil},
		{small, "\x00", nil},
		{small, "\x02\x00", nil},
		{small, "", errBadIndexes},
		{small, `{"id":1}`, errBadIndexes},
		{small, "\x02\x01", errBadIndexes},
		{small, "\x02\x04", errNoMessage},
		{small, "\x00" + `{"id":1}`, errTruncated},
		{small, smallRecord[:len(smallRecord)-1], errTruncated},
		{small, smallRecord + "\x00", errMalformed},
		{small, "\x00\x80\x80\x80\x80\x10\x00", errMalformed},
		{small, "\x00\x38\x01\x3a\x02\x01\x02", nil},                     // unpacked and packed
		{small, "\x00\x78\x01\x7b\x0a\x01\xff\x7c", nil},                 // unknown fields
		{small, "\x00\x28\x63", nil},                                     // an unknown enum value
		{small, "\x00\x0a\x015", errWireType},                            // an int64 as a string
		{small, "\x00\x09\x00\x00\x00\x00\x00\x00\x14\x40", errWireType}, // and as a double
		{small, "\x04\x00\x00\x0a\x01a", nil},                            // Line as the text counts
		{small, "\x04\x00\x02\x0a\x01a", nil},                            // and as a compiler does
		{small, "\x04\x00\x02\x0a\x01\xff", errNoMessage},                // neither
		{small, "\x02\x02\x0a\x05\x00\x00\x00\x00a", errTruncated},
		{small, "\x00\x3a\x01\x80", errTruncated},
		{small, "\x00\x7b", errTruncated},
		{small, "\x00\x7b\x74", errBadGroup},
		{small, "\x00\x42\x03\x0a\x01\xff", errBadText},
		{small, nestOrders(schema.MaxDepth), nil},
		{small, nestOrders(schema.MaxDepth + 1), schema.ErrLimit},
		{small, "\x00" + strings.Repeat("\x7b", 1000), schema.ErrLimit},
		{old, oldRecord, nil},
		{old, "\x00", errRequired},
		{old, "\x00\x08\x01", errWireType},
		{old, "\x00\x0a\x00\x13\x14", errRequired},
		{edition, "\x00\x0a\x01\xff", errBadText},
		{later, "\x00\x0a\x01a", nil},
		{later, "\x00\x0a\x01\xff", errBadText},
		{edition, "\x00\x12\x01\xff", nil},
	} {
		if err := c.schema.Validate(schema.Payload{Data: []byte(c.data)}); !errors.Is(err, c.want) {
			t.Errorf("%.40q: got %v, want %v", c.data, err, c.want)
		}
	}

	err := small.Validate(schema.Payload{Data: []byte("\x00\x42\x0d\x0a\x06secret\x12\x03\x12\x01\xff")})
	if want := `field "parts.value.customer": a string is not UTF-8`; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestValidateTakesIndexesFromTheHeader(t *testing.T) {
	s := linkText(t, smallSchema)
	for indexes, want := range map[string]error{"": nil, "\x00": nil, "\x02\x02": errWireType, "\x02": errBadIndexes} {
		payload := schema.Payload{Data: []byte("\x08\x01"), IDInHeader: true, Indexes: []byte(indexes)}
		if err := s.Validate(payload); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", indexes, err, want)
		}
	}
}

func TestValidateDoesNotAllocate(t *testing.T) {
	for text, data := range map[string]string{smallSchema: smallRecord, oldSchema: oldRecord} {
		s, payload := linkText(t, text), schema.Payload{Data: []byte(data)}
		var err error
		if count := testing.AllocsPerRun(10, func() { err = s.Validate(payload) }); count > 0 || err != nil {
			t.Errorf("%q: %v allocations, and %v", data, count, err)
		}
	}
}

func BenchmarkEncode(b *testing.B) {
	s, value := linkText(b, smallSchema), []byte(`{"id":12345,"customer":"Ada Lovelace","note":"fragile","total":12.5,`+
		`"state":"PAID","lines":[{"sku":"A-100","count":2},{"sku":"B-200","count":1}]}`)
	for b.Loop() {
		if _, err := s.Encode(value, ""); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkValidate(b *testing.B) {
	s := linkText(b, smallSchema)
	for _, c := range [][2]string{{"small", smallRecord}, {"costliest", "\x00" + strings.Repeat("\x32\x00", 1<<16)}} {
		b.Run(c[0], func(b *testing.B) {
			payload := schema.Payload{Data: []byte(c[1])}
			b.SetBytes(int64(len(payload.Data)))
			for b.Loop() {
				if err := s.Validate(payload); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	b.Run("small, decoded by dynamicpb", func(b *testing.B) {
		data, order := []byte(smallRecord[1:]), s.Descriptor.Messages().Get(0)
		for b.Loop() {
			if err := proto.Unmarshal(data, dynamicpb.NewMessage(order)); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// Serializers name the subject of a file without types after a message of its public import.
func TestTypeNames(t *testing.T) {
	wrapper := schema.Reference{Name: mainPath, Text: `syntax = "proto3"; import public "order.proto";`}
	imported, err := Link(wrapper, []schema.Reference{{Name: "order.proto", Text: smallSchema}})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*Schema{linkText(t, smallSchema), imported} {
		if got := s.TypeNames(); !slices.Equal(got, []string{"Order", "Order.Line", "Other"}) {
			t.Errorf("got %q", got)
		}
	}
}
