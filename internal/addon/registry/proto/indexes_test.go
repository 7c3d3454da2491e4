package proto

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protodesc"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/prototest"
	"weir/internal/addon/registry/schema"
)

// countInText gives each message its indexes as Java's serializers do.
func countInText(text string) map[string][]int {
	found, names, next := map[string][]int{}, []string{"p"}, []int{0}
	for _, token := range regexp.MustCompile(`message (\w+) \{|[{}]`).FindAllStringSubmatch(text, -1) {
		if token[0] != "}" {
			names = append(names, token[1])
			found[strings.Join(names, ".")] = slices.Clone(next)
			next = append(next, 0)
			continue
		}
		depth := len(next) - 1
		if names[depth] != "" {
			next[depth-1]++
		}
		names, next = names[:depth], next[:depth]
	}
	return found
}

// countInDescriptor gives each message its indexes as Python's and Go's serializers do.
func countInDescriptor(file *pb.FileDescriptorProto) map[string][]int {
	found := map[string][]int{}
	var visit func(scope string, messages []*pb.DescriptorProto)
	visit = func(scope string, messages []*pb.DescriptorProto) {
		for i, m := range messages {
			name := scope + "." + m.GetName()
			found[name] = append(slices.Clone(found[scope]), i)
			visit(name, m.NestedType)
		}
	}
	visit("p", file.MessageType)
	return found
}

func TestWritersAndReadersAgreeOnIndexes(t *testing.T) {
	parse := func(text string) *Schema {
		return mustParse(t, text, schema.Reference{Name: prototest.ImportPath, Text: prototest.ImportText})
	}
	compile := func(text string) *pb.FileDescriptorProto {
		return protodesc.ToFileDescriptorProto(prototest.Compile(t, text))
	}
	for seed := range uint64(20) {
		file := prototest.Generate(seed, "p", prototest.Mixed)
		compiled := compile(file.Text)
		text, descriptor := parse(file.Text), parse(serialize(t, compiled))
		byText, byCompiler := countInText(file.Text), countInDescriptor(compiled)
		for form, c := range map[string]struct {
			stored  string
			written map[string][]int
			goReads bool // Go's deserializer counts the maps of a user's file
		}{
			"file":                  {text.Text(), byText, false},
			"normalized file":       {text.Normalized(), byText, false},
			"descriptor":            {descriptor.Text(), byCompiler, true},
			"normalized descriptor": {descriptor.Normalized(), byCompiler, true},
			"normalizing Java":      {parse(parse(descriptor.Text()).AsNormalizingClient()).Normalized(), byText, true},
		} {
			s := parse(c.stored)
			readers := map[string]map[string][]int{
				"Java": countInText(c.stored), "Python": countInDescriptor(deserialize(t, s)),
			}
			if c.goReads {
				readers["Go"] = countInDescriptor(compile(s.Compilable()))
			}
			for _, m := range file.Messages {
				if err := checkIndexes(s, readers, m.Name, c.written[m.Name]); err != nil {
					t.Fatalf("seed %d, %s, %s: %v\n%s", seed, form, m.Name, err, c.stored)
				}
			}
		}
		differ := slices.ContainsFunc(file.Messages, func(m prototest.Message) bool {
			return !slices.Equal(byText[m.Name], byCompiler[m.Name])
		})
		if match := text.Keys().Normalized == descriptor.Keys().Normalized; match == differ {
			t.Errorf("seed %d: the forms match: %t; their indexes differ: %t", seed, match, differ)
		}
	}
}

func checkIndexes(s *Schema, readers map[string]map[string][]int, name string, written []int) error {
	for reader, indexes := range readers {
		if !slices.Equal(indexes[name], written) {
			return fmt.Errorf("%s expects %v, and got %v", reader, indexes[name], written)
		}
	}
	if m, _ := s.MessageAt(written); m == nil || string(m.FullName()) != name || s.HasDoubtfulIndexes() {
		return fmt.Errorf("%v does not clearly name it", written)
	}
	record, err := s.Encode([]byte("{}"), name)
	if err == nil && !slices.Equal(record, encodeIndexes(written)) {
		return fmt.Errorf("it is encoded as %q, want %v", record, written)
	}
	return err
}

func TestIndexesOfGroupsAndPublicImports(t *testing.T) {
	const text = `package p; message M { optional group G = 1 { optional int32 n = 2; } message N {} }`
	wrapper := mustParse(t, `import public "m.proto";`, schema.Reference{Name: "m.proto", Text: text})
	for _, s := range []*Schema{mustParse(t, text), mustParse(t, mustParse(t, text).Serialized()), wrapper} {
		if err := checkIndexes(s, nil, "p.M.N", []int{0, 0}); err != nil {
			t.Error(err)
		}
	}
}
