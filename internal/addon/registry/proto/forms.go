package proto

import (
	"cmp"
	"strings"

	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/schema"
)

// Text returns a text as it was sent. It prints a descriptor, with the entries of maps spelled out as messages.
func (s *Schema) Text() string {
	if !s.unit.isText {
		return s.reprint(style{entries: spellOut})
	}
	if s.doubtful {
		return s.source + notPrinted
	}
	return s.source
}

// notPrinted ends a new text that has the layout of one whose indexes are in doubt, to tell them apart.
const notPrinted = "\n"

// Normalized writes type names in full, and sorts the declarations whose order has no meaning. It keeps the indexes.
func (s *Schema) Normalized() string {
	text := s.reprint(style{normalize: true})
	if text != s.source && !s.doubtful && s.unit.hasUncountedPredecessor() {
		return text + notPrinted
	}
	return text
}

// reprint returns the source unless the printed text parses to the same schema.
func (s *Schema) reprint(how style) string {
	if !s.unit.isText && s.unit.file.GetEdition() >= pb.Edition_EDITION_2024 { // the printer lacks its keywords
		return s.source
	}
	text := s.unit.print(how)
	again, err := Link(schema.Reference{Name: mainPath, Text: text}, s.unit.references)
	if err != nil || again.key(true) != s.key(true) {
		return s.source
	}
	return text
}

// Serialized returns the FileDescriptorProto in base64, for format=serialized. It lacks the imports that nothing
// provides, and the options, extensions and methods that need them.
func (s *Schema) Serialized() string { return s.serialized }

// Compilable returns a text with the same indexes that spells out no entry, which compilers would refuse.
func (s *Schema) Compilable() string {
	for m := range allMessages(s.unit.file) {
		if isEntry(m) && !s.unit.implicit[m] {
			return cmp.Or(s.unit.print(style{entries: foldAndPad}), s.source)
		}
	}
	return s.source
}

func (s *Schema) key(normalize bool) string {
	return cmp.Or(s.unit.print(style{key: true, normalize: normalize}), s.source)
}

func (s *Schema) isPrinted() bool { return s.source == s.unit.print(style{entries: foldInPlace}) }

// Keys implements schema.Matcher.
func (s *Schema) Keys() schema.Keys {
	return schema.Keys{
		Exact:      s.key(false),
		Normalized: s.key(true),
		Imported:   describeImported(s.Descriptor),
	}
}

// LegacyText implements schema.Matcher.
func (s *Schema) LegacyText(normalize bool) string {
	if s.unit.countsAnyEntry() {
		return ""
	}
	return s.unit.print(style{normalize: normalize, entries: foldInPlace})
}

// AsNormalizingClient implements schema.Matcher. Java's serializer spells out entries in its text, but does not count
// them if it asks for normalization. Serializers that send a descriptor count as they always do.
func (s *Schema) AsNormalizingClient() string {
	if !s.unit.isText || !s.unit.countsAnyEntry() {
		return s.source
	}
	return cmp.Or(s.unit.print(style{entries: foldLast}), s.source)
}

// MayMatch implements schema.Matcher.
func (s *Schema) MayMatch(text string) bool {
	const maxNames = 20
	file := s.unit.file
	names := []string{file.GetPackage()}
	for _, m := range file.MessageType[:min(len(file.MessageType), maxNames)] {
		names = append(names, m.GetName())
		if len(m.Field) > 0 && m.Field[len(m.Field)-1].TypeName == nil { // a group's field is not named in the text
			names = append(names, m.Field[len(m.Field)-1].GetName())
		}
	}
	for _, e := range file.EnumType[:min(len(file.EnumType), maxNames)] {
		names = append(names, e.GetName())
	}
	for _, name := range names {
		if !strings.Contains(text, name) {
			return false
		}
	}
	return true
}
