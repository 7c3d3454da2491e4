// Package proto parses, prints and compares Protobuf schemas, and encodes JSON by them.
//
// A schema is the text of a .proto file, or a FileDescriptorProto in base64. Both are stored as printed text, in which every declared message
// keeps its index, since records name their type by it. A schema that the printer cannot reproduce is stored as it was given.
package proto

import (
	"encoding/base64"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"weir/internal/registry/schema"
)

// mainPath is the file name that clients give to a schema that they have fetched.
const mainPath = "default"

// File is a linked file with its imports.
type File struct {
	Descriptor protoreflect.FileDescriptor
	files      *protoregistry.Files
}

// Schema implements schema.Schema.
type Schema struct {
	File
	extensions                   map[protoreflect.FullName][]protoreflect.FieldDescriptor // by the message that they extend
	text, normalized, serialized string
}

// Parse is the schema.Parser of Protobuf. Its result is a *Schema.
func Parse(source schema.Source) (parsed schema.Schema, err error) {
	defer func() { // a fault in a library must not let one schema end the node
		if cause := recover(); cause != nil {
			parsed, err = nil, fmt.Errorf("the Protobuf parser failed: %v", cause)
		}
	}()
	s, err := compile(source)
	if err != nil {
		return nil, err
	}
	if s.text == source.Text {
		return s, nil
	}
	// What is compared now must be what is loaded later, so the printed text counts only if it parses to itself.
	if stored, err := compile(schema.Source{Text: s.text, References: source.References}); err == nil && stored.text == s.text {
		return stored, nil
	}
	s.text, s.normalized = source.Text, source.Text
	return s, nil
}

func compile(source schema.Source) (*Schema, error) {
	if err := source.CheckSize(); err != nil {
		return nil, err
	}
	l := newLinker(source.References)
	u, err := l.link(schema.Reference{Name: mainPath, Text: source.Text})
	if err != nil {
		return nil, err
	}
	if err := u.interpretCustomOptions(); err != nil {
		return nil, err
	}
	data, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(u.file)
	if err != nil {
		return nil, err
	}
	s := &Schema{File: File{u.descriptor, l.files}, extensions: l.extensions, serialized: base64.StdEncoding.EncodeToString(data)}
	s.text = (&printer{unit: u}).printOr(source.Text)
	s.normalized = (&printer{unit: u, normalize: true}).printOr(s.text)
	return s, nil
}

// LinkForDecoding links only what decoding needs. An import may be missing if no field uses it, and matches a reference by the end of its path.
func LinkForDecoding(main schema.Reference, references []schema.Reference) (File, error) {
	l := newLinker(references)
	l.lenient = true
	u, err := l.link(main)
	if err != nil {
		return File{}, err
	}
	return File{u.descriptor, l.files}, nil
}

// Text returns the schema without comments, in a fixed layout.
func (s *Schema) Text() string { return s.text }

// Normalized also writes type names in full, and sorts the declarations whose order has no meaning.
func (s *Schema) Normalized() string { return s.normalized }

// Serialized returns the FileDescriptorProto in base64, for format=serialized. It lacks options that no import declares.
func (s *Schema) Serialized() string { return s.serialized }

// FindMessage returns the message of that name, which may leave out the file's package.
func (f File) FindMessage(name string) (protoreflect.MessageDescriptor, error) {
	for _, full := range []string{string(f.Descriptor.Package()) + "." + name, strings.TrimPrefix(name, ".")} {
		found, _ := f.files.FindDescriptorByName(protoreflect.FullName(full)) // nil if there is none
		if m, ok := found.(protoreflect.MessageDescriptor); ok {
			return m, nil
		}
	}
	return nil, fmt.Errorf("there is no message %.100q; the file has %s", name, f.MessageNames())
}

// MessageNames lists the first top-level messages, for an error.
func (f File) MessageNames() string {
	const shown = 10
	var names []string
	messages := f.Descriptor.Messages()
	for i := range min(messages.Len(), shown) {
		names = append(names, string(messages.Get(i).Name()))
	}
	switch {
	case messages.Len() == 0:
		return "no message"
	case messages.Len() > shown:
		names = append(names, "…")
	}
	return strings.Join(names, ", ")
}
