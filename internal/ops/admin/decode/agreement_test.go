package decode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	protobuf "google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"weir/internal/addon/registry/avro"
	"weir/internal/addon/registry/proto"
	formats "weir/internal/addon/registry/schema"
)

// agreement holds one schema as the broker's check and as weir consume have it.
type agreement struct {
	text     string
	check    formats.Schema
	decoder  schema
	generate func() []byte // a valid payload
	// isShownAnyway reports whether the decoder is meant to show a payload that the check refuses.
	isShownAnyway func(shown []byte, refusal error) bool
}

func newAgreement(t *testing.T, format Format, parse formats.Parser, text string) agreement {
	check, err := parse(formats.Source{Text: text})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	decoder, err := compile(format, source{"main", text}, nil)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return agreement{text: text, check: check, decoder: decoder}
}

func (a agreement) compare(t *testing.T, payload []byte) (accepted bool) {
	refusal := a.check.Validate(formats.Payload{Data: payload, IDInHeader: true})
	shown, err := decodeFramed(a.decoder, frame{inHeader: true, payload: payload}, selector{})
	switch {
	case (refusal == nil) == (err == nil):
	case errors.Is(refusal, formats.ErrLimit), errors.Is(err, errTooDeep): // each has its own limits
	case err != nil && strings.Contains(err.Error(), "it expands to more than"):
	case refusal == nil || !a.isShownAnyway(shown, refusal):
		t.Fatalf("%q as %s:\nthe check says %v\nthe decoder says %s, %v", payload, a.text, refusal, shown, err)
	}
	return refusal == nil
}

// avroMaker writes a schema together with the function that writes its values.
type avroMaker struct {
	*rand.Rand
	names int
}

func appendLong(out []byte, v int) []byte { return binary.AppendVarint(out, int64(v)) }

func appendText(out []byte, r *rand.Rand) []byte {
	text := []string{"", "a", "é€", strings.Repeat("b", 70)}[r.IntN(4)]
	return append(appendLong(out, len(text)), text...)
}

func (m *avroMaker) makeType(depth int) (text string, write func([]byte) []byte) {
	m.names++
	switch choice := m.IntN(9 + 9*min(depth, 1)); choice {
	case 0:
		return `"null"`, func(out []byte) []byte { return out }
	case 1:
		return `"boolean"`, func(out []byte) []byte { return append(out, byte(m.IntN(2))) }
	case 2:
		return `"int"`, func(out []byte) []byte { return appendLong(out, int(int32(m.Uint32())>>m.IntN(32))) }
	case 3:
		return `"long"`, func(out []byte) []byte { return appendLong(out, int(m.Uint64())>>m.IntN(64)) }
	case 4:
		return `"double"`, func(out []byte) []byte { return binary.LittleEndian.AppendUint64(out, m.Uint64()) }
	case 5, 6:
		return []string{`"string"`, `"bytes"`}[choice-5], func(out []byte) []byte { return appendText(out, m.Rand) }
	case 7:
		return fmt.Sprintf(`{"type":"enum","name":"N%d","symbols":["A","B"]}`, m.names),
			func(out []byte) []byte { return appendLong(out, m.IntN(2)) }
	case 8:
		size := m.IntN(3)
		return fmt.Sprintf(`{"type":"fixed","name":"N%d","size":%d}`, m.names, size),
			func(out []byte) []byte { return append(out, "\xff\x00"[:size]...) }
	case 9, 10, 11, 12:
		return m.makeBlocks(choice > 10, depth)
	case 13, 14:
		branch, writeBranch := m.makeRecord(depth)
		return `["float",` + branch + `]`, func(out []byte) []byte {
			if m.IntN(3) == 0 {
				return append(out, 0, 1, 2, 3, 4)
			}
			return writeBranch(append(out, 2))
		}
	}
	return m.makeRecord(depth)
}

func (m *avroMaker) makeBlocks(isMap bool, depth int) (string, func([]byte) []byte) {
	items, writeItem := m.makeType(depth - 1)
	text := `{"type":"array","items":` + items + `}`
	if isMap {
		text = `{"type":"map","values":` + items + `}`
	}
	return text, func(out []byte) []byte {
		for range m.IntN(3) {
			count, block := 1+m.IntN(2), []byte(nil)
			for range count {
				if isMap {
					block = appendText(block, m.Rand)
				}
				block = writeItem(block)
			}
			if m.IntN(2) == 0 {
				out, count = appendLong(out, -count), len(block)
			}
			out = append(appendLong(out, count), block...)
		}
		return append(out, 0)
	}
}

func (m *avroMaker) makeRecord(depth int) (string, func([]byte) []byte) {
	m.names++
	head := fmt.Sprintf(`{"type":"record","name":"N%d","fields":[`, m.names)
	fields, writers := make([]string, m.IntN(4)), []func([]byte) []byte{}
	for i := range fields {
		text, write := m.makeType(depth - 1)
		fields[i], writers = fmt.Sprintf(`{"name":"f%d","type":%s}`, i, text), append(writers, write)
	}
	return head + strings.Join(fields, ",") + "]}", func(out []byte) []byte {
		for _, write := range writers {
			out = write(out)
		}
		return out
	}
}

func makeAvro(t *testing.T, r *rand.Rand) agreement {
	text, write := (&avroMaker{Rand: r}).makeRecord(4)
	a := newAgreement(t, Avro, avro.Parse, text)
	a.generate = func() []byte { return write(nil) }
	a.isShownAnyway = func(shown []byte, _ error) bool { // with escapes for bytes that are not UTF-8
		return strings.Contains(string(shown), `\\x`)
	}
	return a
}

// isSkippedField is true for the faults that a decoder shows as a message without that field or key.
func isSkippedField(_ []byte, refusal error) bool {
	reason := refusal.Error()
	return strings.HasSuffix(reason, "required, and missing") ||
		strings.HasSuffix(reason, "another type than the field")
}

func makeProtobuf(t *testing.T, r *rand.Rand) agreement {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	syntax := pick("proto2", "proto3")
	text := fmt.Sprintf("syntax = %q; enum E { A = 0; B = 1; }", syntax)
	for m := range 3 {
		text += fmt.Sprintf("\nmessage M%d {", m)
		for number := 1; number <= 5; number++ {
			kind := pick("int32", "int64", "uint32", "uint64", "sint32", "sint64", "bool", "fixed32", "sfixed32",
				"float", "fixed64", "sfixed64", "double", "string", "string", "bytes", "E", "M1", "M1", "M2", "M2")
			field := fmt.Sprintf("%s f%d = %d;", kind, number, number)
			forms := []string{"optional " + field, "repeated " + field, fmt.Sprintf("oneof o%d { %s }", number, field),
				fmt.Sprintf("map<%s, %s> f%d = %[3]d;", pick("string", "int32", "uint64", "bool"), kind, number)}
			if syntax == "proto3" {
				forms = append(forms, field)
			}
			if syntax == "proto2" {
				forms = append(forms, fmt.Sprintf("repeated group G%d = %[1]d { optional %s }", number, field))
			}
			if syntax == "proto2" && kind[0] != 'M' {
				forms = append(forms, "required "+field)
			}
			text += " " + pick(forms...)
		}
		text += " }"
	}
	a := newAgreement(t, Protobuf, proto.Parse, text)
	root := a.check.(*proto.Schema).Descriptor.Messages().Get(0)
	a.generate = func() []byte { return appendMessage(nil, r, root, 3) }
	a.isShownAnyway = isSkippedField
	return a
}

func appendMessage(out []byte, r *rand.Rand, m protoreflect.MessageDescriptor, depth int) []byte {
	for _, i := range r.Perm(m.Fields().Len()) {
		f, count := m.Fields().Get(i), r.IntN(2)
		switch {
		case f.Cardinality() == protoreflect.Required, m.IsMapEntry():
			count = 1
		case depth <= 0:
			count = 0
		case f.Cardinality() == protoreflect.Repeated:
			count = r.IntN(3)
		}
		for range count {
			out = appendField(out, r, f, depth)
		}
	}
	return append(out, []string{"", "", "\x78\x01", "\x7a\x01\xff", "\x7b\x08\x01\x7c"}[r.IntN(5)]...) // unknown fields
}

func appendField(out []byte, r *rand.Rand, f protoreflect.FieldDescriptor, depth int) []byte {
	wireType, body := protowire.BytesType, []byte(nil)
	switch f.Kind() {
	case protoreflect.GroupKind:
		out = appendMessage(protowire.AppendTag(out, f.Number(), protowire.StartGroupType), r, f.Message(), depth-1)
		return protowire.AppendTag(out, f.Number(), protowire.EndGroupType)
	case protoreflect.MessageKind:
		body = appendMessage(nil, r, f.Message(), depth-1)
	case protoreflect.StringKind, protoreflect.BytesKind:
		body = []byte("aé")
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		wireType, body = protowire.Fixed32Type, protowire.AppendFixed32(nil, r.Uint32()&^(1<<30)) // no NaN
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		wireType, body = protowire.Fixed64Type, protowire.AppendFixed64(nil, r.Uint64()&^(1<<62))
	case protoreflect.EnumKind:
		wireType, body = protowire.VarintType, []byte{byte(r.IntN(2))}
	default:
		wireType, body = protowire.VarintType, protowire.AppendVarint(nil, r.Uint64()>>r.IntN(64))
	}
	if wireType != protowire.BytesType && f.IsList() && r.IntN(2) == 0 { // packed
		wireType, body = protowire.BytesType, slices.Repeat(body, r.IntN(3))
	}
	if wireType == protowire.BytesType {
		body = protowire.AppendBytes(nil, body)
	}
	return append(protowire.AppendTag(out, f.Number(), wireType), body...)
}

func damage(r *rand.Rand, valid []byte) []byte {
	at, data := r.IntN(len(valid)+1), slices.Clone(valid)
	switch choice := r.IntN(5); {
	case choice == 0 || at == len(data):
		return slices.Insert(data, at, byte(r.Uint32()))
	case choice == 1:
		return data[:at]
	case choice == 2:
		return slices.Delete(data, at, at+1)
	}
	data[at] ^= 1 << r.IntN(8)
	return data
}

func TestTheBrokersCheckAgreesWithTheDecoders(t *testing.T) {
	for format, makeSchema := range map[Format]func(*testing.T, *rand.Rand) agreement{
		Avro: makeAvro, Protobuf: makeProtobuf,
	} {
		damaged := map[bool]int{}
		for seed := range uint64(60) {
			r := rand.New(rand.NewPCG(seed, 0))
			a := makeSchema(t, r)
			for range 10 {
				valid := a.generate()
				if !a.compare(t, valid) {
					t.Fatalf("seed %d: %q is refused as %s", seed, valid, a.text)
				}
				for range 20 {
					damaged[a.compare(t, damage(r, valid))]++
				}
			}
		}
		if min(damaged[true], damaged[false]) < 500 {
			t.Errorf("%s: the verdicts on damaged payloads are too one-sided to mean much: %v", format, damaged)
		}
	}
}

// The bytes of a key decide its partition, so their order matters too.
func TestProtobufEncoderWritesTheLibrarysBytes(t *testing.T) {
	for seed := range uint64(60) {
		a := makeProtobuf(t, rand.New(rand.NewPCG(seed, 0)))
		for range 10 {
			payload := a.generate()
			m := dynamicpb.NewMessage(a.check.(*proto.Schema).Descriptor.Messages().Get(0))
			readErr := protobuf.Unmarshal(payload, m)
			want, writeErr := protobuf.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{0}, m)
			shown, decodeErr := a.decoder.decode(payload, selector{name: "M0"})
			got, err := a.check.Encode(shown, "")
			if err := errors.Join(readErr, writeErr, decodeErr, err); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%s as %s:\ngot  %q, %v\nwant %q", shown, a.text, got, err, want)
			}
		}
	}
}

func TestTheBrokersCheckAgreesOnOddPayloads(t *testing.T) {
	a := newAgreement(t, Protobuf, proto.Parse, `syntax = "proto3"; message M { map<string, M> m = 1; M next = 2; }`)
	a.isShownAnyway = isSkippedField
	for payload, want := range map[string]bool{
		"\x0a\x05\x0a\x01a\x08\x01": false, // a key, and another of the wrong type
		"\x13\x12\x01\xff\x14":      false, // a group with the number of a message
		"\x1b\x12\x01\xff\x1c":      true,  // an unknown group
	} {
		if a.compare(t, []byte(payload)) != want {
			t.Errorf("%q: want %t", payload, want)
		}
	}
	if newAgreement(t, Avro, avro.Parse, `"int"`).compare(t, []byte("\x80\x80\x80\x80\x80\x00")) {
		t.Error("an int of six bytes is accepted")
	}
}

func fuzzAgreement(f *testing.F, makeSchema func(*testing.T, *rand.Rand) agreement) {
	for seed := range uint8(8) {
		f.Add(seed, []byte{}, uint16(0))
		f.Add(seed, []byte("\x0a\x02\x08\x01"), uint16(0))
	}
	f.Fuzz(func(t *testing.T, seed uint8, inserted []byte, at uint16) {
		a := makeSchema(t, rand.New(rand.NewPCG(uint64(seed), 0)))
		valid := a.generate()
		a.compare(t, inserted)
		a.compare(t, slices.Insert(valid, int(at)%(len(valid)+1), inserted...))
	})
}

func FuzzAvroCheck(f *testing.F)     { fuzzAgreement(f, makeAvro) }
func FuzzProtobufCheck(f *testing.F) { fuzzAgreement(f, makeProtobuf) }
