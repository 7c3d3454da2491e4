package proto

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// importedTypes collects the fields and enum values of other files that a file's records can contain.
type importedTypes struct {
	file  protoreflect.FileDescriptor
	seen  map[protoreflect.Descriptor]bool
	queue []protoreflect.Descriptor
	lines []string
}

// describeImported returns a text that is equal if two sets of imports give the file's fields the same types.
func describeImported(file protoreflect.FileDescriptor) string {
	t := importedTypes{file: file, seen: map[protoreflect.Descriptor]bool{}}
	t.addMessages(file.Messages())
	for i := 0; i < len(t.queue); i++ { // the queue grows meanwhile
		switch d := t.queue[i].(type) {
		case protoreflect.MessageDescriptor:
			t.visitFields(d.Fields())
		case protoreflect.EnumDescriptor:
			for j := range d.Values().Len() {
				value := d.Values().Get(j)
				t.describe(value, value.Number(), ValueName(value))
			}
		}
	}
	slices.Sort(t.lines)
	return strings.Join(t.lines, "")
}

func (t *importedTypes) add(d protoreflect.Descriptor) {
	if !t.seen[d] {
		t.seen[d] = true
		t.queue = append(t.queue, d)
	}
}

func (t *importedTypes) addMessages(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		t.add(messages.Get(i))
		t.addMessages(messages.Get(i).Messages())
	}
}

func (t *importedTypes) visitFields(fields protoreflect.FieldDescriptors) {
	for i := range fields.Len() {
		f := fields.Get(i)
		var typeName protoreflect.FullName
		for _, named := range []protoreflect.Descriptor{f.Message(), f.Enum()} {
			if named != nil {
				t.add(named)
				typeName = named.FullName()
			}
		}
		t.describe(f, f.Number(), f.Name(), f.Cardinality(), f.Kind(), typeName)
	}
}

func (t *importedTypes) describe(member protoreflect.Descriptor, facts ...any) {
	if member.ParentFile() != t.file {
		t.lines = append(t.lines, fmt.Sprintln(member.Parent().FullName(), facts))
	}
}
