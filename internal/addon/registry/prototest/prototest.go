// Package prototest generates Protobuf files with maps, nested messages, imports and options, for property tests.
package prototest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/common/base/rng"
)

// Each generated file imports this one.
const (
	ImportPath = "common/money.proto"
	ImportText = `syntax = "proto3"; package common; import "google/protobuf/descriptor.proto";
		message Money { int64 cents = 1; map<string, string> notes = 2; }
		extend google.protobuf.FieldOptions { string unit = 50001; }`
)

// Order says where a message declares its maps among its nested messages.
type Order int

// The orders.
const (
	Mixed Order = iota
	MapsFirst
	MapsLast
)

// Message is a generated message. No other has a field with the name or number of its Field, which is a string.
type Message struct{ Name, Field string }

// File is a generated file.
type File struct {
	Text     string
	Messages []Message
}

type generator struct {
	random   *rng.Source
	order    Order
	label    string // of a singular field
	messages []Message
}

// Generate returns the file of a seed.
func Generate(seed uint64, packageName string, order Order) File {
	g := generator{random: rng.New(seed), order: order}
	syntax := g.pick("proto2", "proto3", "proto3")
	if syntax == "proto2" {
		g.label = "optional "
	}
	text := fmt.Sprintf(`syntax = %q; package %s; import %q; import "google/protobuf/timestamp.proto";
		option java_multiple_files = true; option java_package = "com.shop";`, syntax, packageName, ImportPath)
	for range 1 + g.random.IntN(2) {
		text += g.declareMessage(packageName, 0)
	}
	return File{text, g.messages}
}

func (g *generator) pick(choices ...string) string { return choices[g.random.IntN(len(choices))] }

func (g *generator) declareMessage(scope string, depth int) string {
	n := len(g.messages)
	m := Message{Name: fmt.Sprint(scope, ".M", n), Field: fmt.Sprint("own", n)}
	g.messages = append(g.messages, m)
	var maps, nested []string
	for i := range g.random.IntN(3) {
		key := g.pick("string", "int32", "bool")
		value := g.pick("string", "common.Money", "google.protobuf.Timestamp", "M0")
		maps = append(maps, fmt.Sprintf("map<%s, %s> by_key%d = %d;", key, value, i, 5-i))
	}
	if depth < 2 {
		for range 1 - depth + g.random.IntN(3) {
			nested = append(nested, g.declareMessage(m.Name, depth+1))
		}
	}
	parts := slices.Concat(maps, nested)
	switch g.order {
	case MapsFirst:
	case MapsLast:
		parts = slices.Concat(nested, maps)
	case Mixed:
		g.random.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	}
	extra := g.pick("", "enum State { NEW = 0; }", "oneof pay { common.Money cash = 6; bool free = 7; }", "reserved 9;")
	option := g.pick("", "[deprecated = true]", `[(common.unit) = "kg"]`)
	return fmt.Sprintf("\nmessage M%d { %s %sstring %s = %d %s; %s }",
		n, extra, g.label, m.Field, 10+n, option, strings.Join(parts, " "))
}

// Compile compiles a text by protoc's rules.
func Compile(t testing.TB, text string) protoreflect.FileDescriptor {
	t.Helper()
	sources := protocompile.SourceAccessorFromMap(map[string]string{"main.proto": text, ImportPath: ImportText})
	resolver := protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: sources})
	files, err := (&protocompile.Compiler{Resolver: resolver}).Compile(t.Context(), "main.proto")
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return files[0]
}
