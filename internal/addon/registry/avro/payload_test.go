package avro

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"weir/internal/addon/registry/schema"
)

func arrayOf(items string) string { return `{"type":"array","items":` + items + `}` }
func long(v int64) string         { return string(binary.AppendVarint(nil, v)) }

func validate(s schema.Schema, data string) error {
	return s.Validate(schema.Payload{Data: []byte(data)})
}

func TestValidate(t *testing.T) {
	const prices = `{"type":"map","values":"boolean"}`
	list := record("L", field("next", `["null","L"]`))
	for _, c := range []struct {
		schema, data string
		want         error
	}{
		{`"null"`, "", nil},
		{`"null"`, "\x00", errTrailing},
		{`"bytes"`, "\xff has no length", nil},
		{`"boolean"`, "\x02", errBadBoolean},
		{`"int"`, long(-1 << 31), nil},
		{`"int"`, long(1 << 31), errBadInt},
		{`"int"`, "\x80\x80\x80\x80\x80\x00", errBadInt},
		{`"long"`, long(-1 << 63), nil},
		{`"long"`, strings.Repeat("\xff", 10) + "\x01", errBadLong},
		{`"double"`, "1234567", errTruncated},
		{`"string"`, "\x04é", nil},
		{`"string"`, "\x02\xff", errBadText},
		{`"string"`, `{"plain":"JSON"}`, errBadLength},
		{`"string"`, long(1 << 62), errTruncated},
		{`{"type":"string","logicalType":"uuid"}`, "\x02a", nil},
		{`["null","bytes"]`, "\x02\x02\xff", nil},
		{`["null","bytes"]`, "\x04", errBadBranch},
		{`["null","bytes"]`, "\x01", errBadBranch},
		{`{"type":"enum","name":"E","symbols":["A"],"default":"A"}`, "\x02", errBadSymbol},
		{arrayOf(`"int"`), "\x03\x04\x02\x02\x02\x02\x00", nil},
		{arrayOf(`"int"`), "\x03\x06\x02\x02\x00", errBadBlock},
		{arrayOf(`"int"`), long(-1<<63) + "\x00", errTruncated},
		{prices, "\x02\x02\xff\x01\x00", errBadText},
		{arrayOf(`"null"`), long(maxEmptyItems) + "\x00", nil},
		{arrayOf(`"null"`), long(maxEmptyItems) + "\x02\x00", schema.ErrLimit},
		{arrayOf(arrayOf(record("E"))), "\x04" + strings.Repeat(long(1<<63-1)+"\x00", 2) + "\x00", schema.ErrLimit},
		{arrayOf(`["null"]`), long(2*maxEmptyItems) + strings.Repeat("\x00", 2*maxEmptyItems+1), nil},
		{list, strings.Repeat("\x02", schema.MaxDepth-1) + "\x00", nil},
		{list, strings.Repeat("\x02", schema.MaxDepth) + "\x00", schema.ErrLimit},
		{record("R", field("a", `"R"`)), "", schema.ErrLimit},
	} {
		if err := validate(mustParse(t, c.schema), c.data); !errors.Is(err, c.want) {
			t.Errorf("%.40q as %s: got %v, want %v", c.data, c.schema, err, c.want)
		}
	}

	doubling := union(series(60, record("R#", field("a", `"R^"`), field("b", `"R^"`)))...)
	if err := validate(mustParse(t, `"R60"`, record("R0"), doubling), ""); !errors.Is(err, schema.ErrLimit) {
		t.Errorf("2^60 empty records: %v", err)
	}

	s := mustParse(t, record("Order", field("lines", arrayOf(`"Line"`))), record("Line", field("paid", prices)))
	err := validate(s, "\x04\x00\x02\x0csecret\x07\x00\x00")
	if want := `field "lines[1].paid[0]": a boolean is neither 0 nor 1`; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

var smallSchema = record("Order",
	field("id", `"long"`), field("customer", `"string"`), field("note", `["null","string"]`),
	field("total", `"double"`), field("state", `{"type":"enum","name":"State","symbols":["NEW","PAID"]}`),
	field("lines", arrayOf(record("Line", field("sku", `"string"`), field("count", `"int"`)))))

const smallRecord = "\xf2\xc0\x01\x18Ada Lovelace\x02\x0afragi\x00\x00\x00\x00\x00\x00\x29\x40\x02" +
	"\x04\x0aA-100\x04\x0aB-200\x02\x00"

func TestValidateDoesNotAllocate(t *testing.T) {
	s, payload := mustParse(t, smallSchema), schema.Payload{Data: []byte(smallRecord)}
	var err error
	if count := testing.AllocsPerRun(10, func() { err = s.Validate(payload) }); count > 0 || err != nil {
		t.Errorf("%v allocations, and %v", count, err)
	}
}

func BenchmarkValidate(b *testing.B) {
	nested := `"boolean"`
	for _, letter := range "ABCDEFGHIJKLMNO" {
		nested = record(string(letter), field("f", nested))
	}
	for _, c := range [][3]string{
		{"small", smallSchema, smallRecord},
		{"costliest", arrayOf(nested), long(1<<16) + strings.Repeat("\x00", 1<<16+1)},
	} {
		b.Run(c[0], func(b *testing.B) {
			s, payload := mustParse(b, c[1]), schema.Payload{Data: []byte(c[2])}
			b.SetBytes(int64(len(payload.Data)))
			for b.Loop() {
				if err := s.Validate(payload); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	b.Run("small, decoded by a library", func(b *testing.B) {
		s, data := library.MustParse(smallSchema), []byte(smallRecord)
		for b.Loop() {
			if _, err := s.Decode(data, new(any)); err != nil {
				b.Fatal(err)
			}
		}
	})
}
