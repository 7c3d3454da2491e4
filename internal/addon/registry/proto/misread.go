package proto

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/addon/registry/schema"
)

// misreadSearch visits each pair of messages once.
type misreadSearch struct {
	comparison
	successor *Schema // nil if it has another format
}

// FindMisreads implements schema.Misreader. A field with another wire type is skipped by a reader, and so not misread.
func (s *Schema) FindMisreads(writer, successor schema.Schema) []schema.Reason {
	w, ok := writer.(*Schema)
	if !ok {
		return nil
	}
	m := misreadSearch{comparison: comparison{reader: s, writer: w, seen: map[messagePair]bool{}}}
	m.successor, _ = successor.(*Schema)
	m.pairFile(w.Descriptor)
	m.reasons = nil // a record of a missing message fails visibly
	for i := 0; i < len(m.pairs) && m.steps <= schema.MaxSteps; i++ {
		m.searchMessages(m.pairs[i].reader, m.pairs[i].writer)
	}
	if m.steps > schema.MaxSteps {
		return []schema.Reason{schema.TooComplex}
	}
	return m.reasons
}

func (m *misreadSearch) searchMessages(reader, writer protoreflect.MessageDescriptor) {
	_, readByNumber := m.reader.listFields(reader)
	written, _ := m.writer.listFields(writer)
	kept, isKnown := m.listSuccessorFields(writer)
	m.steps += len(readByNumber) + len(written)
	for _, w := range written {
		r := readByNumber[w.Number()]
		if r == nil || !readsWireOf(r, w) {
			continue
		}
		isRenamed := r.Name() != w.Name()
		switch {
		case isRenamed && isKnown && kept[w.Number()] == nil:
			m.report("FIELD_NUMBER_REUSED", r.FullName(),
				"the number %d belonged to the removed field %s; choose a new number", r.Number(), w.Name())
		case isRenamed && reader.Fields().ByName(w.Name()) != nil && writer.Fields().ByName(r.Name()) != nil:
			m.report("FIELD_NUMBER_REUSED", r.FullName(),
				"the number %d belongs to the writer's field %s; keep each field's number", r.Number(), w.Name())
		default:
			m.searchValues(r, w)
		}
	}
}

// listSuccessorFields returns the fields that a message of the writer has in the next version, if that has it.
func (m *misreadSearch) listSuccessorFields(
	writer protoreflect.MessageDescriptor,
) (_ map[protoreflect.FieldNumber]protoreflect.FieldDescriptor, isKnown bool) {
	if m.successor == nil {
		return nil, false
	}
	found, _ := m.successor.unit.files.FindDescriptorByName(writer.FullName()) // nil if there is none
	next, isKnown := found.(protoreflect.MessageDescriptor)
	if !isKnown {
		return nil, false
	}
	_, byNumber := m.successor.listFields(next)
	return byNumber, true
}

// readsWireOf reports whether a reader's field takes what a writer's field sends.
func readsWireOf(r, w protoreflect.FieldDescriptor) bool {
	if w.IsPacked() {
		return Reads(r, wireTypeOf(protoreflect.BytesKind))
	}
	return Reads(r, wireTypeOf(w.Kind()))
}

func (m *misreadSearch) searchValues(r, w protoreflect.FieldDescriptor) {
	switch {
	case r.Message() != nil && w.Message() != nil:
		m.pair(r.Message(), w.Message())
	case r.Enum() != nil && w.Enum() != nil:
		m.searchEnums(r, w)
	case r.Kind() == protoreflect.BytesKind && !w.IsPacked(): // it gets the bytes as they are
	case encodingOf(r) != encodingOf(w), !holdsValuesOf(r.Kind(), w.Kind()):
		m.report("FIELD_VALUES_CHANGED", r.FullName(),
			"field %d is %s for the reader and %s for the writer; give the new type a new number",
			r.Number(), describe(r), describe(w))
	}
}

// searchEnums finds a value whose name has moved, and whose number now has another name.
func (m *misreadSearch) searchEnums(r, w protoreflect.FieldDescriptor) {
	read, written := r.Enum().Values(), w.Enum().Values()
	m.steps += written.Len()
	for i := range written.Len() {
		value := written.Get(i)
		moved, taken := read.ByName(value.Name()), read.ByNumber(value.Number())
		if moved != nil && taken != nil && moved.Number() != value.Number() {
			m.report("ENUM_NUMBER_REUSED", r.FullName(),
				"the writer's %s is the reader's %s; keep each value's number", value.Name(), taken.Name())
			return
		}
	}
}

// holdsValuesOf reports whether a kind has every value of another with the same encoding.
func holdsValuesOf(reader, writer protoreflect.Kind) bool {
	var wider []protoreflect.Kind
	switch writer {
	case reader, protoreflect.BoolKind, protoreflect.StringKind, protoreflect.BytesKind:
		return true
	case protoreflect.EnumKind:
		return reader != protoreflect.BoolKind // enums are hardly ever negative
	case protoreflect.Int32Kind:
		wider = []protoreflect.Kind{protoreflect.Int64Kind, protoreflect.EnumKind}
	case protoreflect.Uint32Kind:
		wider = []protoreflect.Kind{protoreflect.Int64Kind, protoreflect.Uint64Kind}
	case protoreflect.Sint32Kind:
		wider = []protoreflect.Kind{protoreflect.Sint64Kind}
	}
	return slices.Contains(wider, reader)
}
