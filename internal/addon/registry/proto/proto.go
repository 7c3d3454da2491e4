// Package proto parses, prints and compares Protobuf schemas, and encodes JSON by them.
//
// A schema is the text of a .proto file, which is stored as it was sent, or a FileDescriptorProto in base64, which is
// stored as printed text. Schemas are matched by what they declare (forms.go). A record names its message by indexes,
// which count the messages that the stored text declares (indexes.go). A schema is refused only if the meaning of its
// data is unclear, so much is accepted that a compiler refuses (dialect.go, repair.go).
package proto

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/addon/registry/schema"
)

// mainPath is the file name that clients give to a schema that they have fetched.
const mainPath = "default"

// Schema is a linked file with its imports. It implements schema.Schema and schema.Matcher.
type Schema struct {
	Descriptor         protoreflect.FileDescriptor
	unit               *unit
	source, serialized string
	root               *indexNode
	doubtful           bool // see HasDoubtfulIndexes
}

// Parse is the schema.Parser of Protobuf. Its result is a *Schema.
func Parse(source schema.Source) (schema.Schema, error) {
	if err := source.CheckSize(); err != nil {
		return nil, err
	}
	s, err := Link(schema.Reference{Name: mainPath, Text: source.Text}, source.References)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Link parses a file that has a name. Its caller limits the size.
func Link(main schema.Reference, references []schema.Reference) (s *Schema, err error) {
	defer func() { // a fault in a library must not let one schema end the node
		if cause := recover(); cause != nil {
			s, err = nil, fmt.Errorf("the Protobuf parser failed: %v", cause)
		}
	}()
	u, err := newLinker(references).link(main)
	if err != nil {
		return nil, err
	}
	if err := u.interpretCustomOptions(); err != nil {
		return nil, err
	}
	s = &Schema{Descriptor: u.descriptor, unit: u, root: u.newIndexTree()}
	s.source = strings.TrimPrefix(main.Text, "\ufeff") // some clients cannot parse a byte order mark
	s.doubtful = u.hasUncountedPredecessor() && (s.isPrinted() || hasGoLayout(main.Text))
	file := u.copyResolved()
	if !s.doubtful {
		file.MessageType = u.orderByIndex(u.file.MessageType, file.MessageType)
	}
	data, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(file)
	if err != nil {
		return nil, err
	}
	s.serialized = base64.StdEncoding.EncodeToString(data)
	return s, nil
}

// FindMessage returns the message of that name, which may leave out the file's package.
func (s *Schema) FindMessage(name string) (protoreflect.MessageDescriptor, error) {
	for _, full := range []string{string(s.Descriptor.Package()) + "." + name, strings.TrimPrefix(name, ".")} {
		found, _ := s.unit.files.FindDescriptorByName(linkName(protoreflect.FullName(full))) // nil if there is none
		if m, ok := found.(protoreflect.MessageDescriptor); ok {
			return m, nil
		}
	}
	return nil, fmt.Errorf("there is no message %.100q; the file has %s", name, s.MessageNames())
}

// MessageNames lists the first messages as FindMessage takes them, for an error. Nested ones come last.
func (s *Schema) MessageNames() string {
	const shown = 10
	var names []string
	prefix := string(s.Descriptor.Package()) + "."
	queue := slices.Clone(s.root.children)
	for len(queue) > 0 && len(names) < shown {
		next := queue[0]
		queue = append(queue[1:], next.children...)
		if !next.message.IsMapEntry() {
			names = append(names, strings.TrimPrefix(string(next.message.FullName()), prefix))
		}
	}
	switch {
	case len(names) == 0:
		return "no message"
	case len(queue) > 0:
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}
