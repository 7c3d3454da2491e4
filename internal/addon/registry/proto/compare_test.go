package proto

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"weir/internal/addon/registry/schema"
	"weir/test/harness/testseed"
)

func verdict(reader, writer *Schema) string {
	var out []string
	for _, r := range reader.CheckReads(writer) {
		out = append(out, r.Path+" "+r.Kind)
	}
	return strings.Join(out, ", ")
}

func TestCompare(t *testing.T) {
	parse := func(body string) *Schema {
		return mustParse(t, "message A {} message B {} enum E { X = 0; } message M {"+body+"}")
	}
	for _, c := range []struct{ writer, reader, want string }{
		{"int32 a = 1; A b = 2;", "uint64 renamed = 1; B c = 3;", ""},
		{"E a = 1; string b = 2;", "int32 a = 1; repeated bytes b = 2;", ""},
		{"map<int32, A> a = 1;", "map<int64, A> renamed = 1;", ""},
		{"map<int32, A> a = 1;", "", ""},
		{"A a = 1;", "oneof o { A a = 1; B b = 2; }", ""},
		{"oneof o { A a = 1; B b = 2; }", "oneof renamed { A a = 1; B b = 2; }", ""},
		{"required A a = 1;", "optional A a = 1;", ""},
		{"message N {}", "", "M.N MESSAGE_REMOVED"},
		{"int32 a = 1;", "sint32 a = 1;", "M.a FIELD_SCALAR_KIND_CHANGED"},
		{"bytes a = 1;", "string a = 1;", "M.a FIELD_SCALAR_KIND_CHANGED"},
		{"bytes a = 1;", "A a = 1;", "M.a FIELD_KIND_CHANGED"},
		{"A a = 1;", "B a = 1;", "M.a FIELD_NAMED_TYPE_CHANGED"},
		{"map<int32, A> a = 1;", "map<int32, B> a = 1;", "M.AEntry.value FIELD_NAMED_TYPE_CHANGED"},
		{"repeated int32 a = 1;", "int32 a = 1;", "M.a FIELD_NUMERIC_LABEL_CHANGED"},
		{"required A a = 1;", "required A b = 2;", "M.b REQUIRED_FIELD_ADDED, M.a REQUIRED_FIELD_REMOVED"},
		{"required F a = 1; enum F { Y = 1; }", "required E a = 1;", "M.a REQUIRED_ENUM_NARROWED"},
		{"oneof o { A a = 1; B b = 2; }", "oneof o { A a = 1; }", "M.b ONEOF_FIELD_REMOVED"},
		{"A a = 1; B b = 2;", "oneof o { A a = 1; B b = 2; }", "M.b MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
		{"oneof o { A a = 1; } B b = 2;", "oneof o { A a = 1; B b = 2; }", "M.b FIELD_MOVED_TO_EXISTING_ONEOF"},
		{"extensions 1; extend M { optional bytes a = 1; }", "A a = 1;", "M.a FIELD_KIND_CHANGED"},
	} {
		if got := verdict(parse(c.reader), parse(c.writer)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	expectText(t, verdict(mustParse(t, "package a;"), mustParse(t, "package b;")), " PACKAGE_CHANGED")
}

func TestCompareFollowsReferences(t *testing.T) {
	for _, text := range []string{`import "n.proto"; message M { N n = 1; }`, `import public "n.proto";`} {
		parse := func(kind string) *Schema {
			return mustParse(t, proto3+text, schema.Reference{Name: "n.proto", Text: mustParse(t, proto3+"message N { "+kind+" a = 1; }").Serialized()})
		}
		expectText(t, verdict(parse("int64"), parse("int32")), "")
		expectText(t, verdict(parse("float"), parse("int32")), "N.a FIELD_SCALAR_KIND_CHANGED")
	}
}

// model describes the fields of the message M, and of the message N that M imports.
type model [2][4]struct{ label, kind string }

func pick(r *rand.Rand, words string) string {
	list := strings.Fields(words)
	return list[r.IntN(len(list))]
}

func (m *model) change(r *rand.Rand) {
	f := &m[r.IntN(2)][r.IntN(4)]
	if f.kind == "" || r.IntN(2) == 0 {
		f.kind = pick(r, "int32 int64 uint32 uint64 bool sint32 sint64 fixed32 sfixed32 fixed64 sfixed64 float double string string bytes bytes E N N N")
	}
	if f.label == "" || r.IntN(2) == 0 {
		f.label = pick(r, "absent optional optional required repeated map x x y")
	}
}

func (m *model) parse(t *testing.T, syntax string) *Schema {
	var bodies [2]string
	for i, fields := range m {
		oneofs := map[string]string{}
		for j, f := range fields {
			rest := fmt.Sprintf(" f%d = %[1]d;", j+1)
			if f.label == "required" && (syntax == proto3 || i == 1 && f.kind == "N") {
				f.label = "optional"
			}
			switch f.label {
			case "", "absent":
			case "map":
				bodies[i] += "map<int32, " + f.kind + ">" + rest
			case "x", "y":
				oneofs[f.label] += f.kind + rest
			default:
				bodies[i] += f.label + " " + f.kind + rest
			}
		}
		for _, name := range []string{"x", "y"} {
			if oneofs[name] != "" {
				bodies[i] += "oneof " + name + " {" + oneofs[name] + "}"
			}
		}
	}
	return mustParse(t, syntax+`import "n"; message M {`+bodies[0]+"}",
		schema.Reference{Name: "n", Text: syntax + "enum E { A = 0; B = 1; } message N {" + bodies[1] + "}"})
}

func randomMessage(r *rand.Rand, descriptor protoreflect.MessageDescriptor, depth int) *dynamicpb.Message {
	m := dynamicpb.NewMessage(descriptor)
	for i := range descriptor.Fields().Len() {
		switch f := descriptor.Fields().Get(i); {
		case !isRequired(f) && (depth > 2 || r.IntN(3) == 0):
		case f.IsMap():
			m.Mutable(f).Map().Set(protoreflect.ValueOfInt32(1).MapKey(), randomValue(r, f.MapValue(), depth))
		case f.IsList():
			m.Mutable(f).List().Append(randomValue(r, f, depth))
		default:
			m.Set(f, randomValue(r, f, depth))
		}
	}
	return m
}

// randomValue uses the number 1, which every numeric type can hold.
func randomValue(r *rand.Rand, f protoreflect.FieldDescriptor, depth int) protoreflect.Value {
	if f.Message() != nil {
		return protoreflect.ValueOfMessage(randomMessage(r, f.Message(), depth+1))
	}
	return protoreflect.ValueOf(map[string]any{
		"int32": int32(1), "sint32": int32(1), "sfixed32": int32(1), "int64": int64(1), "sint64": int64(1), "sfixed64": int64(1),
		"uint32": uint32(1), "fixed32": uint32(1), "uint64": uint64(1), "fixed64": uint64(1), "float": float32(1), "double": 1.0,
		"bool": true, "enum": protoreflect.EnumNumber(1), "string": "é", "bytes": []byte{byte(r.Uint32())},
	}[f.Kind().String()])
}

func readFirstMessage(s *Schema, data []byte) (*dynamicpb.Message, error) {
	m := dynamicpb.NewMessage(s.Descriptor.Messages().Get(0))
	return m, proto.Unmarshal(data, m)
}

// onlyValue returns a field's one value in a form that does not depend on its type.
func onlyValue(v protoreflect.Value) any {
	switch v := v.Interface().(type) {
	case protoreflect.Message:
		return v
	case protoreflect.List:
		return onlyValue(v.Get(0))
	case protoreflect.Map:
		return onlyValue(v.Get(protoreflect.ValueOfInt32(1).MapKey()))
	case []byte:
		return string(v)
	}
	return strings.Replace(v.String(), "true", "1", 1)
}

// checkKept demands that every written field whose number the reader knows has arrived with its value.
func checkKept(read, written protoreflect.Message) error {
	for w, value := range written.Range {
		r := read.Descriptor().Fields().ByNumber(w.Number())
		if r == nil {
			continue
		}
		if !read.Has(r) {
			return fmt.Errorf("%s is lost", w.FullName())
		}
		got, want := onlyValue(read.Get(r)), onlyValue(value)
		if inner, ok := want.(protoreflect.Message); ok {
			if err := checkKept(got.(protoreflect.Message), inner); err != nil {
				return err
			}
		} else if got != want {
			return fmt.Errorf("%s is %v instead of %v", w.FullName(), got, want)
		}
	}
	return nil
}

func TestCompatibleSchemasReadTheData(t *testing.T) {
	seeds := testseed.Scale(400, 2000)
	compatible := 0
	for seed := range uint64(seeds) {
		r, syntaxes := rand.New(rand.NewPCG(seed, 0)), []string{"", proto3}
		var m model
		m[0][0].label, m[0][0].kind = "optional", "N"
		for range 12 {
			m.change(r)
		}
		writer, before := m.parse(t, syntaxes[r.IntN(2)]), m
		for m == before || r.IntN(3) == 0 {
			m.change(r)
		}
		reader := m.parse(t, syntaxes[r.IntN(2)])
		if reader.CheckReads(writer) != nil {
			continue
		}
		compatible++
		for range 10 {
			written := randomMessage(r, writer.Descriptor.Messages().Get(0), 0)
			data, err := proto.MarshalOptions{Deterministic: true}.Marshal(written)
			if err != nil {
				t.Fatal(err)
			}
			read, err := readFirstMessage(reader, data)
			if err == nil {
				err = checkKept(read, written)
			}
			if err != nil {
				t.Fatalf("seed %d: %v\nwriter %v\nreader %v", seed, err, before, m)
			}
		}
	}
	if t.Logf("%d of %d pairs are compatible", compatible, seeds); compatible < seeds/5 || compatible > seeds*4/5 {
		t.Error("the pairs do not test both verdicts")
	}
}
