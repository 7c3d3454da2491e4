package proto

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"

	"weir/internal/addon/registry/schema"
)

// printer writes a linked file as text. Ids and GUIDs depend on its output, so the layout must not change.
type printer struct {
	unit *unit
	style
	out    []byte
	depth  int
	gap    bool // an empty line is due, unless a block begins or ends here
	failed bool // the text is incomplete or too long
}

// style is a way to print a file.
type style struct {
	normalize bool // write type names in full, and sort the declarations whose order has no meaning
	entries   entryStyle
	key       bool // the text only identifies the schema, so it need not parse
}

// entryStyle says how the entries of maps are printed.
type entryStyle int

const (
	keepIndexes entryStyle = iota // as messages where an index depends on them, and otherwise like foldInPlace
	spellOut                      // as messages
	foldInPlace                   // as maps, each at its entry's place among the nested messages
	foldLast                      // as maps, after the nested messages
	foldAndPad                    // like foldLast, with an empty message for each entry on which an index depends
)

// print returns "" for a file that it cannot reproduce.
func (u *unit) print(s style) string {
	p := printer{unit: u, style: s}
	p.writeFile(u.file)
	if p.failed || u.partlyRead && !s.key {
		return ""
	}
	return string(p.out)
}

func (p *printer) write(parts ...string) {
	for _, part := range parts {
		if p.failed = p.failed || len(p.out)+len(part) > schema.MaxBytes; !p.failed {
			p.out = append(p.out, part...)
		}
	}
}

func (p *printer) startLine(parts ...string) {
	if p.gap && p.out[len(p.out)-2] != '{' {
		p.write("\n")
	}
	p.gap = false
	p.write(strings.Repeat("  ", p.depth))
	p.write(parts...)
}

func (p *printer) writeBlock(keyword, name string, options proto.Message, writeBody func()) {
	p.startLine(keyword, " ", name, " {\n")
	start := len(p.out)
	p.depth++
	p.writeOptionLines(options)
	writeBody()
	p.depth--
	if p.gap = false; len(p.out) == start && !p.failed {
		p.out = p.out[:start-1]
		p.write("}\n")
	} else {
		p.startLine("}\n")
	}
}

// ordered sorts a copy of the list if the printer normalizes.
func ordered[T any, K cmp.Ordered](p *printer, list []T, key func(T) K) []T {
	if !p.normalize {
		return list
	}
	return slices.SortedStableFunc(slices.Values(list), func(a, b T) int { return cmp.Compare(key(a), key(b)) })
}

func itself(s string) string { return s }

func (p *printer) writeFile(f *pb.FileDescriptorProto) {
	if syntax := p.unit.descriptor.Syntax(); syntax == protoreflect.Editions {
		p.startLine("edition = ", quote(strings.TrimPrefix(f.GetEdition().String(), "EDITION_")), ";\n")
	} else {
		p.startLine("syntax = ", quote(syntax.String()), ";\n")
	}
	if f.GetPackage() != "" {
		p.startLine("package ", f.GetPackage(), ";\n")
	}
	imports := make([]string, len(f.Dependency))
	for i, path := range f.Dependency {
		if imports[i] = quote(path); slices.Contains(f.PublicDependency, int32(i)) {
			imports[i] = "public " + imports[i]
		} else if slices.Contains(f.WeakDependency, int32(i)) {
			imports[i] = "weak " + imports[i]
		}
	}
	if p.normalize || p.key { // registries move the public imports to the end
		slices.Sort(imports)
	}
	p.gap = true
	for _, path := range imports {
		p.startLine("import ", path, ";\n")
	}
	p.writeOptionLines(f.Options)
	p.writeMessages(f.MessageType)
	p.writeEnums(f.EnumType)
	p.writeExtensions(f.Extension)
	p.gap = true
	for _, s := range ordered(p, f.Service, (*pb.ServiceDescriptorProto).GetName) {
		p.writeBlock("service", s.GetName(), s.Options, func() { p.writeMethods(s.Method) })
	}
}

func (p *printer) writeMethods(methods []*pb.MethodDescriptorProto) {
	stream := map[bool]string{true: "stream "}
	for _, m := range ordered(p, methods, (*pb.MethodDescriptorProto).GetName) {
		signature := fmt.Sprintf("%s (%s%s) returns (%s%s)", m.GetName(),
			stream[m.GetClientStreaming()], p.spell(m.InputType), stream[m.GetServerStreaming()], p.spell(m.OutputType))
		if m.Options == nil {
			p.startLine("rpc ", signature, ";\n")
		} else {
			p.writeBlock("rpc", signature, m.Options, func() {})
		}
	}
}

func (p *printer) writeMessages(messages []*pb.DescriptorProto) {
	var uncounted []*pb.DescriptorProto
	if p.key {
		messages, uncounted = p.unit.splitCounted(messages)
		slices.SortFunc(uncounted, func(a, b *pb.DescriptorProto) int { return cmp.Compare(a.GetName(), b.GetName()) })
	}
	for _, m := range messages {
		p.writeMessage(m)
	}
	for _, m := range uncounted {
		// Compilers count the entry of a map that precedes a message, so only an entry that is spelled out is known to
		// be harmless for every reader.
		if !p.normalize && len(messages) > 0 && !p.unit.implicit[m] {
			p.startLine("spelled ")
		}
		p.startLine("uncounted ")
		p.writeMessage(m)
	}
}

func (p *printer) writeMessage(m *pb.DescriptorProto) {
	p.writeBlock("message", m.GetName(), m.Options, func() {
		for _, r := range ordered(p, m.ReservedRange, (*pb.DescriptorProto_ReservedRange).GetStart) {
			p.startLine("reserved ", formatRange(r.GetStart(), r.GetEnd()-1, int32(protowire.MaxValidNumber)), ";\n")
		}
		p.writeReservedNames(m.ReservedName)
		nested := p.writeFields(m)
		p.writeOneofs(m)
		p.gap = true
		for _, r := range ordered(p, m.ExtensionRange, (*pb.DescriptorProto_ExtensionRange).GetStart) {
			p.startLine("extensions ", formatRange(r.GetStart(), r.GetEnd()-1, int32(protowire.MaxValidNumber)))
			p.endWithOptions(r.Options)
		}
		p.gap = true
		p.writeMessages(nested)
		p.writeEnums(m.EnumType)
		p.writeExtensions(m.Extension)
	})
}

func isInOneof(f *pb.FieldDescriptorProto) bool { return f.OneofIndex != nil && !f.GetProto3Optional() }

// writeFields writes the fields outside oneofs, and returns the nested messages that remain to be written.
func (p *printer) writeFields(m *pb.DescriptorProto) []*pb.DescriptorProto {
	entries, nested := map[protoreflect.Name]*pb.DescriptorProto{}, m.NestedType
	spelled := p.key || p.entries == spellOut || p.entries == keepIndexes && p.unit.countsEntry(m)
	for _, inner := range nested {
		if isEntry(inner) && !spelled {
			entries[protoreflect.Name(inner.GetName())] = inner
		}
	}
	switch {
	case p.key:
	case spelled:
		nested = slices.Concat(p.unit.splitCounted(nested))
	case p.entries == foldLast, p.entries == foldAndPad:
		nested = p.unit.moveEntriesLast(nested, p.entries == foldAndPad)
	}
	for _, f := range ordered(p, m.Field, (*pb.FieldDescriptorProto).GetNumber) {
		if isInOneof(f) {
			continue
		}
		typeName := protoreflect.FullName(strings.TrimPrefix(f.GetTypeName(), "."))
		entry := entries[typeName.Name()]
		if entry == nil || len(entry.Field) != 2 || !p.namesEntry(typeName) {
			p.writeField(p.formatLabel(f)+p.formatType(f), f)
			continue
		}
		for ; !nested[0].GetOptions().GetMapEntry(); nested = nested[1:] {
			p.writeMessage(nested[0])
		}
		nested = nested[1:]
		delete(entries, typeName.Name())
		p.writeField("map<"+p.formatType(entry.Field[0])+", "+p.formatType(entry.Field[1])+">", f)
	}
	p.failed = p.failed || len(entries) > 0
	return nested
}

func (p *printer) namesEntry(name protoreflect.FullName) bool {
	found, _ := p.unit.files.FindDescriptorByName(linkName(name)) // it was resolved before
	m, ok := found.(protoreflect.MessageDescriptor)
	return ok && m.IsMapEntry()
}

func (p *printer) writeOneofs(m *pb.DescriptorProto) {
	members := map[*pb.OneofDescriptorProto][]*pb.FieldDescriptorProto{}
	for _, f := range ordered(p, m.Field, (*pb.FieldDescriptorProto).GetNumber) {
		if isInOneof(f) {
			oneof := m.OneofDecl[f.GetOneofIndex()]
			members[oneof] = append(members[oneof], f)
		}
	}
	p.gap = true
	for _, oneof := range ordered(p, m.OneofDecl, (*pb.OneofDescriptorProto).GetName) {
		if len(members[oneof]) > 0 {
			p.writeBlock("oneof", oneof.GetName(), oneof.Options, func() {
				for _, f := range members[oneof] {
					p.writeField(p.formatType(f), f)
				}
			})
		}
	}
}

func (p *printer) writeExtensions(fields []*pb.FieldDescriptorProto) {
	p.gap = true
	fields = ordered(p, ordered(p, fields, (*pb.FieldDescriptorProto).GetNumber), (*pb.FieldDescriptorProto).GetExtendee)
	for len(fields) > 0 {
		extended := cmp.Or(fields[0].Extendee, new(""))
		p.writeBlock("extend", p.spell(extended), nil, func() {
			for ; len(fields) > 0 && fields[0].GetExtendee() == *extended; fields = fields[1:] {
				p.writeField(p.formatLabel(fields[0])+p.formatType(fields[0]), fields[0])
			}
		})
	}
}

func (p *printer) writeField(labelAndType string, f *pb.FieldDescriptorProto) {
	p.startLine(labelAndType, " ", f.GetName(), " = ", fmt.Sprint(f.GetNumber()))
	var settings []string
	switch kind := protoreflect.Kind(f.GetType()); {
	case kind == protoreflect.GroupKind: // obsolete, and both a field and a message
		p.failed = p.failed || !p.key
		settings = append(settings, "group")
	case f.DefaultValue == nil:
	case kind == protoreflect.StringKind:
		settings = append(settings, "default = "+quote(f.GetDefaultValue()))
	case kind == protoreflect.BytesKind: // already escaped
		settings = append(settings, `default = "`+f.GetDefaultValue()+`"`)
	case kind == protoreflect.FloatKind, kind == protoreflect.DoubleKind:
		number, err := strconv.ParseFloat(f.GetDefaultValue(), 64) // compilers spell exponents differently
		p.failed = p.failed || err != nil
		settings = append(settings, "default = "+formatFloat(number, 64))
	default:
		settings = append(settings, "default = "+f.GetDefaultValue())
	}
	if f.GetJsonName() != defaultJSONName(f.GetName()) {
		settings = append(settings, "json_name = "+quote(f.GetJsonName()))
	}
	p.endWithOptions(f.Options, settings...)
}

func (p *printer) formatLabel(f *pb.FieldDescriptorProto) string {
	label := protoreflect.Cardinality(f.GetLabel())
	if label == protoreflect.Optional && !f.GetProto3Optional() && p.unit.descriptor.Syntax() != protoreflect.Proto2 {
		return ""
	}
	return label.String() + " "
}

func (p *printer) formatType(f *pb.FieldDescriptorProto) string {
	if f.GetTypeName() == "" {
		return protoreflect.Kind(f.GetType()).String()
	}
	return p.spell(f.TypeName)
}

func (p *printer) spell(typeName *string) string {
	if typeName == nil {
		return ""
	}
	if p.normalize || p.key {
		return *typeName
	}
	return p.unit.spelling[typeName]
}

func (p *printer) writeEnums(enums []*pb.EnumDescriptorProto) {
	for _, e := range ordered(p, enums, (*pb.EnumDescriptorProto).GetName) {
		p.writeBlock("enum", e.GetName(), e.Options, func() {
			for _, r := range ordered(p, e.ReservedRange, (*pb.EnumDescriptorProto_EnumReservedRange).GetStart) {
				p.startLine("reserved ", formatRange(r.GetStart(), r.GetEnd(), 1<<31-1), ";\n")
			}
			p.writeReservedNames(e.ReservedName)
			if len(e.Value) == 0 {
				return
			}
			// The first value is the default, so it stays first.
			for _, v := range slices.Concat(e.Value[:1], ordered(p, e.Value[1:], (*pb.EnumValueDescriptorProto).GetNumber)) {
				p.startLine(v.GetName(), " = ", fmt.Sprint(v.GetNumber()))
				p.endWithOptions(v.Options)
			}
		})
	}
}

func (p *printer) writeReservedNames(names []string) {
	for _, name := range ordered(p, names, itself) {
		if p.unit.descriptor.Syntax() != protoreflect.Editions {
			name = quote(name)
		}
		p.startLine("reserved ", name, ";\n")
	}
	p.gap = true
}

func formatRange(first, last, highest int32) string {
	switch last {
	case first:
		return fmt.Sprint(first)
	case highest:
		return fmt.Sprintf("%d to max", first)
	}
	return fmt.Sprintf("%d to %d", first, last)
}

func (p *printer) writeOptionLines(options proto.Message) {
	if options == nil {
		return
	}
	p.gap = true
	p.writeOptions(options.ProtoReflect(), "", func() { p.startLine("option ") }, ";\n")
	p.gap = true
}

// endWithOptions ends a statement whose options are written in brackets.
func (p *printer) endWithOptions(options proto.Message, settings ...string) {
	separator, end := " [", ";\n"
	begin := func() {
		p.write(separator)
		separator, end = ", ", "];\n"
	}
	for _, setting := range settings {
		begin()
		p.write(setting)
	}
	p.writeOptions(options.ProtoReflect(), "", begin, "")
	p.write(end)
}

func (p *printer) writeOptions(options protoreflect.Message, prefix string, begin func(), end string) {
	for _, f := range p.listFields(options) {
		name := prefix + string(f.Name())
		if f.IsExtension() {
			name = prefix + "(" + string(f.FullName()) + ")"
		}
		if name == "features" {
			p.writeOptions(options.Get(f).Message(), "features.", begin, end)
			continue
		}
		for _, v := range listValues(f, options.Get(f)) {
			begin()
			p.write(name, " = ")
			p.writeValue(f, v)
			p.write(end)
		}
	}
	name := func(o *pb.UninterpretedOption) string { return o.Name[0].GetNamePart() }
	for _, o := range ordered(p, p.unit.unread[options.Interface()], name) {
		text := formatUnread(o)
		if p.key {
			text = dropSeparators(text)
		}
		begin()
		p.write(text, end)
	}
}

// listFields returns the fields that are set, by number.
func (p *printer) listFields(m protoreflect.Message) []protoreflect.FieldDescriptor {
	if p.failed = p.failed || len(m.GetUnknown()) > 0; p.failed || !m.IsValid() {
		return nil
	}
	var fields []protoreflect.FieldDescriptor
	for f := range m.Range {
		fields = append(fields, f)
	}
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	return fields
}

// listValues returns a list's elements, a map's sorted keys, or the one value of another field.
func listValues(f protoreflect.FieldDescriptor, v protoreflect.Value) (values []protoreflect.Value) {
	switch {
	case f.IsList():
		for i := range v.List().Len() {
			values = append(values, v.List().Get(i))
		}
	case f.IsMap():
		keys := map[string]protoreflect.Value{}
		for key := range v.Map().Range {
			keys[key.String()] = key.Value()
		}
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			values = append(values, keys[key])
		}
	default:
		values = append(values, v)
	}
	return values
}

func (p *printer) writeValue(f protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch kind := f.Kind(); {
	case f.Message() != nil:
		p.write("{")
		for i, inner := range p.listFields(v.Message()) {
			if i > 0 {
				p.write(", ")
			}
			p.write(inner.TextName(), ": ")
			p.writeValues(inner, v.Message().Get(inner))
		}
		p.write("}")
	case kind == protoreflect.StringKind:
		p.write(quote(v.String()))
	case kind == protoreflect.BytesKind:
		p.write(`"`, escape(string(v.Bytes()), false), `"`)
	case kind == protoreflect.FloatKind:
		p.write(formatFloat(v.Float(), 32))
	case kind == protoreflect.DoubleKind:
		p.write(formatFloat(v.Float(), 64))
	case kind == protoreflect.EnumKind && f.Enum().Values().ByNumber(v.Enum()) != nil:
		p.write(string(f.Enum().Values().ByNumber(v.Enum()).Name()))
	default:
		p.write(v.String())
	}
}

func (p *printer) writeValues(f protoreflect.FieldDescriptor, all protoreflect.Value) {
	if f.Cardinality() != protoreflect.Repeated {
		p.writeValue(f, all)
		return
	}
	p.write("[")
	for i, v := range listValues(f, all) {
		if i > 0 {
			p.write(", ")
		}
		if f.IsMap() {
			p.write("{key: ")
			p.writeValue(f.MapKey(), v)
			p.write(", value: ")
			p.writeValue(f.MapValue(), all.Map().Get(v.MapKey()))
			p.write("}")
		} else {
			p.writeValue(f, v)
		}
	}
	p.write("]")
}
