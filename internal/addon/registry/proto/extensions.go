package proto

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
)

// extensionPlace is where a record holds an extension's value.
type extensionPlace struct {
	extendee string
	number   int32
}

// compareUnlinkedExtensions refuses another type for an extension that either side could not link, which the
// comparison of messages does not see.
func (c *comparison) compareUnlinkedExtensions() {
	reader, writer := c.reader.unit, c.writer.unit
	written := map[extensionPlace]*pb.FieldDescriptorProto{}
	for _, f := range writer.listDataExtensions() {
		written[extensionPlace{f.GetExtendee(), f.GetNumber()}] = f
	}
	readerLinked, writerLinked := reader.findLinkedExtensions(), writer.findLinkedExtensions()
	for _, r := range reader.listDataExtensions() {
		place := extensionPlace{r.GetExtendee(), r.GetNumber()}
		w := written[place]
		if w == nil || readerLinked[place] && writerLinked[place] || shortType(r) == shortType(w) {
			continue
		}
		c.report("FIELD_KIND_CHANGED", "", "the extension %d of %.100s is %.100s for the reader, and %.100s "+
			"for the writer", place.number, place.extendee, shortType(r), shortType(w))
	}
}

// listDataExtensions returns the file's extensions, apart from those that declare options.
func (u *unit) listDataExtensions() []*pb.FieldDescriptorProto {
	fields := slices.Clone(u.file.Extension)
	for m := range allMessages(u.file) {
		fields = append(fields, m.Extension...)
	}
	return slices.DeleteFunc(fields, func(f *pb.FieldDescriptorProto) bool {
		return strings.Contains(f.GetExtendee(), "google.protobuf.")
	})
}

func (u *unit) findLinkedExtensions() map[extensionPlace]bool {
	places := map[extensionPlace]bool{}
	for extendee, fields := range u.extensions {
		for _, f := range fields {
			places[extensionPlace{"." + string(extendee), int32(f.Number())}] = true
		}
	}
	return places
}

// shortType leaves out the package, which is not known for a type whose import is missing.
func shortType(f *pb.FieldDescriptorProto) string {
	if f.TypeName == nil {
		return protoreflect.Kind(f.GetType()).String()
	}
	return string(protoreflect.FullName(f.GetTypeName()).Name())
}
