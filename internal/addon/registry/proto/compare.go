package proto

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/addon/registry/schema"
)

type messagePair struct {
	reader, writer protoreflect.MessageDescriptor
}

// comparison visits each pair of messages once. Only messages of one name, or the entries of one map, form a pair.
type comparison struct {
	reader, writer *Schema
	pairs          []messagePair
	seen           map[messagePair]bool
	reasons        []schema.Reason
	steps          int
}

// CheckReads compares fields by number and encoding, in the file's own messages and in the imported ones that they use.
func (s *Schema) CheckReads(writer schema.Schema) []schema.Reason {
	w, ok := writer.(*Schema)
	if !ok {
		return []schema.Reason{schema.OtherFormat}
	}
	c := comparison{reader: s, writer: w, seen: map[messagePair]bool{}}
	if own, other := s.unit.file.GetPackage(), w.unit.file.GetPackage(); own != other {
		c.report("PACKAGE_CHANGED", "", "the reader's package is %q, and the writer's is %q", own, other)
		return c.reasons
	}
	c.compareUnlinkedExtensions()
	c.pairFile(w.Descriptor)
	for i := 0; i < len(c.pairs); i++ {
		c.compareMessages(c.pairs[i].reader, c.pairs[i].writer)
	}
	if c.steps > schema.MaxSteps {
		return []schema.Reason{schema.TooComplex}
	}
	return c.reasons
}

func (c *comparison) report(kind string, path protoreflect.FullName, format string, args ...any) {
	if len(c.reasons) < schema.MaxReasons {
		c.reasons = append(c.reasons, schema.Reason{Kind: kind, Path: string(path), Message: fmt.Sprintf(format, args...)})
	}
}

func (c *comparison) pair(reader, writer protoreflect.MessageDescriptor) {
	if pair := (messagePair{reader, writer}); !c.seen[pair] {
		c.seen[pair], c.pairs = true, append(c.pairs, pair)
	}
}

// pairFile pairs a file's messages. A file without any stands for its public imports.
func (c *comparison) pairFile(file protoreflect.FileDescriptor) {
	if c.pairMessages(file.Messages()); file.Messages().Len() > 0 {
		return
	}
	for i := range file.Imports().Len() {
		if next := file.Imports().Get(i); next.IsPublic && c.steps <= schema.MaxSteps {
			c.pairFile(next)
		}
	}
}

func (c *comparison) pairMessages(written protoreflect.MessageDescriptors) {
	c.steps += written.Len()
	for i := range written.Len() {
		w := written.Get(i)
		if w.IsMapEntry() {
			continue
		}
		found, _ := c.reader.unit.files.FindDescriptorByName(w.FullName()) // nil if there is none
		if r, ok := found.(protoreflect.MessageDescriptor); ok {
			c.pair(r, w)
			c.pairMessages(w.Messages())
		} else {
			c.report("MESSAGE_REMOVED", w.FullName(), "the reader lacks this message of the writer")
		}
	}
}

// listFields returns a message's fields and extensions, in order and by number.
func (s *Schema) listFields(m protoreflect.MessageDescriptor) ([]protoreflect.FieldDescriptor, map[protoreflect.FieldNumber]protoreflect.FieldDescriptor) {
	var fields []protoreflect.FieldDescriptor
	for i := range m.Fields().Len() {
		fields = append(fields, m.Fields().Get(i))
	}
	fields = append(fields, s.unit.extensions[m.FullName()]...)
	byNumber := make(map[protoreflect.FieldNumber]protoreflect.FieldDescriptor, len(fields))
	for _, f := range fields {
		byNumber[f.Number()] = f
	}
	return fields, byNumber
}

func (c *comparison) compareMessages(reader, writer protoreflect.MessageDescriptor) {
	read, readByNumber := c.reader.listFields(reader)
	written, writtenByNumber := c.writer.listFields(writer)
	for _, r := range read {
		if w := writtenByNumber[r.Number()]; isRequired(r) && (w == nil || !isRequired(w)) {
			c.report("REQUIRED_FIELD_ADDED", r.FullName(), "the reader requires field %d, and the writer does not", r.Number())
		}
	}
	firstMembers := map[protoreflect.OneofDescriptor]protoreflect.FieldDescriptor{} // a field of the writer, by the reader's oneof
	for _, w := range written {
		r := readByNumber[w.Number()]
		if oneof := oneofOf(w); oneof != nil {
			if kept := reader.Oneofs().ByName(oneof.Name()); kept != nil && kept.Fields().ByNumber(w.Number()) == nil {
				c.report("ONEOF_FIELD_REMOVED", w.FullName(), "the reader's oneof %s lacks the writer's field %d", oneof.Name(), w.Number())
			}
		}
		if r == nil {
			if isRequired(w) {
				c.report("REQUIRED_FIELD_REMOVED", w.FullName(), "the reader lacks field %d, which the writer requires", w.Number())
			}
			continue
		}
		c.compareFields(r, w)
		switch oneof := oneofOf(r); {
		case oneof == nil:
		case firstMembers[oneof] == nil:
			firstMembers[oneof] = w
		case oneofOf(w) == nil || oneofOf(w) != oneofOf(firstMembers[oneof]):
			kind := "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
			if writer.Oneofs().ByName(oneof.Name()) != nil {
				kind = "FIELD_MOVED_TO_EXISTING_ONEOF"
			}
			c.report(kind, r.FullName(), "the writer can set both %s and %s, and the reader's oneof %s keeps only one",
				firstMembers[oneof].Name(), w.Name(), oneof.Name())
		}
	}
}

func (c *comparison) compareFields(r, w protoreflect.FieldDescriptor) {
	var kind, note string
	switch encoding := encodingOf(r); {
	case r.IsMap() != w.IsMap(), encoding != encodingOf(w) && (r.Message() != nil || w.Message() != nil):
		kind = "FIELD_KIND_CHANGED"
	case encoding != encodingOf(w):
		kind = "FIELD_SCALAR_KIND_CHANGED"
	case r.Kind() == protoreflect.StringKind && w.Kind() == protoreflect.BytesKind:
		kind, note = "FIELD_SCALAR_KIND_CHANGED", ", whose data need not be UTF-8"
	case r.Message() != nil && !r.IsMap() && r.Message().FullName() != w.Message().FullName():
		kind = "FIELD_NAMED_TYPE_CHANGED"
	case r.Message() != nil:
		c.pair(r.Message(), w.Message())
	case r.IsList() != w.IsList() && encoding != protoreflect.BytesKind:
		kind = "FIELD_NUMERIC_LABEL_CHANGED"
	case isRequired(r) && r.Enum() != nil && r.Enum().IsClosed() && !c.coversValues(r.Enum(), w.Enum()):
		kind, note = "REQUIRED_ENUM_NARROWED", ", which has values that would leave the required field unset"
	}
	if kind != "" {
		c.report(kind, r.FullName(), "field %d is %s for the reader and %s for the writer%s", r.Number(), describe(r), describe(w), note)
	}
}

func (c *comparison) coversValues(reader, writer protoreflect.EnumDescriptor) bool {
	if writer == nil || !writer.IsClosed() {
		return false
	}
	for i := range writer.Values().Len() {
		if c.steps++; c.steps > schema.MaxSteps || reader.Values().ByNumber(writer.Values().Get(i).Number()) == nil {
			return false
		}
	}
	return true
}

// encodingOf returns one kind for all that Protobuf lets replace each other.
func encodingOf(f protoreflect.FieldDescriptor) protoreflect.Kind {
	switch f.Kind() {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	}
	return f.Kind()
}

func isRequired(f protoreflect.FieldDescriptor) bool { return f.Cardinality() == protoreflect.Required }

// oneofOf ignores the oneof that stands for proto3's "optional".
func oneofOf(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if oneof := f.ContainingOneof(); oneof != nil && !oneof.IsSynthetic() {
		return oneof
	}
	return nil
}

func describe(f protoreflect.FieldDescriptor) string {
	name := f.Kind().String()
	switch {
	case f.IsMap():
		return "a map"
	case f.Message() != nil:
		name += " " + string(f.Message().FullName())
	case f.Enum() != nil:
		name += " " + string(f.Enum().FullName())
	}
	if f.IsList() {
		return "repeated " + name
	}
	return name
}
