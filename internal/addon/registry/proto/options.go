package proto

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	pb "google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"weir/internal/addon/registry/schema"
)

// optionMessage is FileOptions, FieldOptions or a similar message.
type optionMessage interface {
	proto.Message
	GetUninterpretedOption() []*pb.UninterpretedOption
}

// optionSet holds an element's custom options until its file, which may declare them, is linked.
type optionSet struct {
	scope   protoreflect.FullName
	message optionMessage
	custom  []*pb.UninterpretedOption
}

// interpretOptions sets an element's standard options, and puts the others aside.
func (u *unit) interpretOptions(scope protoreflect.FullName, element proto.Message) error {
	holder := element.ProtoReflect()
	optionsField := holder.Descriptor().Fields().ByName("options")
	options := holder.Get(optionsField).Message()
	if !options.IsValid() {
		return nil
	}
	set := optionSet{scope: scope, message: options.Interface().(optionMessage)}
	written, standard := set.message.GetUninterpretedOption(), options.Descriptor().Fields()
	options.Clear(standard.ByName("uninterpreted_option"))
	for _, o := range written {
		if len(o.Name) == 0 || len(o.Name) > schema.MaxDepth {
			return fmt.Errorf("an option's name has %d parts", len(o.Name))
		}
		name := o.Name[0].GetNamePart()
		field, isField := element.(*pb.FieldDescriptorProto)
		// One statement can give its options to many extension ranges.
		err := u.spend(10 + proto.Size(o)/8)
		if err != nil {
			return err
		}
		switch {
		case slices.ContainsFunc(o.Name, (*pb.UninterpretedOption_NamePart).GetIsExtension):
			set.custom = append(set.custom, o)
		case isField && name == "default":
			err = setDefault(field, o)
		case isField && name == "json_name" && o.StringValue != nil:
			field.JsonName = new(string(o.StringValue))
		default:
			err = u.setOption(set, o, nil)
		}
		if err != nil && name == "features" { // they decide how fields are encoded
			return fmt.Errorf("option features: %w", err)
		}
		if err != nil {
			u.unread[set.message] = append(u.unread[set.message], o)
		}
	}
	// A default and a JSON name are stored in the field itself.
	if set.custom == nil && u.unread[set.message] == nil && proto.Size(set.message) == 0 {
		holder.Clear(optionsField)
		return nil
	}
	u.options = append(u.options, set)
	return nil
}

func setDefault(field *pb.FieldDescriptorProto, o *pb.UninterpretedOption) error {
	switch kind := protoreflect.Kind(field.GetType()); {
	case (kind == protoreflect.StringKind || kind == protoreflect.BytesKind) != (o.StringValue != nil):
		return errors.New("the value does not have the field's type")
	case kind == protoreflect.StringKind:
		field.DefaultValue = new(string(o.StringValue))
	case kind == protoreflect.BytesKind:
		field.DefaultValue = new(escape(string(o.StringValue), false))
	default:
		field.DefaultValue = new(formatWritten(o))
	}
	return nil
}

// interpretCustomOptions sets the options that are extensions. A text has them by name, and a descriptor as unknown fields.
func (u *unit) interpretCustomOptions() error {
	if err := u.importMeta(); err != nil {
		return err
	}
	types := dynamicpb.NewTypes(u.files)
	decoder := proto.UnmarshalOptions{AllowPartial: true, Resolver: types, RecursionLimit: schema.MaxDepth}
	for _, set := range u.options {
		if options := set.message.ProtoReflect(); len(options.GetUnknown()) > 0 {
			// A generated message does not pass the limit on to its extensions.
			decoded := dynamicpb.NewMessage(options.Descriptor())
			if decoder.Unmarshal(options.GetUnknown(), decoded) == nil { // otherwise they stay unknown
				options.SetUnknown(nil)
				proto.Merge(set.message, decoded)
			}
		}
		for _, o := range set.custom {
			err := u.setOption(set, o, types)
			if errors.Is(err, schema.ErrLimit) {
				return err
			}
			if err != nil {
				u.unread[set.message] = append(u.unread[set.message], o)
			}
		}
	}
	return nil
}

// importMeta declares Confluent's options for a file that uses them without the import. Clients encrypt fields by their tags.
func (u *unit) importMeta() error {
	isMeta := func(o *pb.UninterpretedOption) bool { return strings.HasPrefix(o.Name[0].GetNamePart(), "confluent.") }
	if !slices.ContainsFunc(u.options, func(set optionSet) bool { return slices.ContainsFunc(set.custom, isMeta) }) {
		return nil
	}
	var err error
	if _, declared := u.symbols["confluent.Meta"]; !declared {
		_, err = u.load(metaPath)
	}
	u.visible[u.symbols["confluent.Meta"].path] = true
	return err
}

// setOption rewrites "(a).b = 1" as "[a]:{b:1}", which is Protobuf's text format.
func (u *unit) setOption(set optionSet, o *pb.UninterpretedOption, types *dynamicpb.Types) error {
	names := make([]string, len(o.Name))
	for i, part := range o.Name {
		if names[i] = part.GetNamePart(); part.GetIsExtension() {
			full, err := u.lookUp(set.scope, names[i], extensionSymbol)
			if full == "" {
				return cmp.Or(err, errors.New("it is not declared"))
			}
			names[i] = "[" + string(full) + "]"
		}
	}
	text := []byte(strings.Join(names, ":{") + ":" + formatWritten(o) + strings.Repeat("}", len(names)-1))
	value := set.message.ProtoReflect().New().Interface()
	decoder := prototext.UnmarshalOptions{AllowPartial: true, RecursionLimit: schema.MaxDepth}
	if types != nil {
		decoder.Resolver = types
	}
	if decoder.Unmarshal(text, value) != nil { // the option may have gained fields since its declaration was built in
		decoder.DiscardUnknown = true
		if err := decoder.Unmarshal(text, value); err != nil {
			return err
		}
		u.unread[set.message] = append(u.unread[set.message], o)
		u.partlyRead = u.partlyRead || proto.Size(value) > 0
	}
	proto.Merge(set.message, value)
	return nil
}

// formatUnread returns an option as it was written.
func formatUnread(o *pb.UninterpretedOption) string {
	names := make([]string, len(o.Name))
	for i, part := range o.Name {
		names[i] = part.GetNamePart()
		if part.GetIsExtension() {
			names[i] = "(" + names[i] + ")"
		}
	}
	return strings.Join(names, ".") + " = " + formatWritten(o)
}

// dropSeparators removes the punctuation that is optional in an option's value.
func dropSeparators(text string) string {
	var out strings.Builder
	for previous := ""; text != ""; {
		token := text[:tokenLength(text)]
		text = text[len(token):]
		if strings.Contains(",;:", token) {
			token = " "
		}
		if token != " " || previous != " " {
			out.WriteString(token)
		}
		previous = token
	}
	return out.String()
}

func formatWritten(o *pb.UninterpretedOption) string {
	switch {
	case o.IdentifierValue != nil:
		return o.GetIdentifierValue()
	case o.PositiveIntValue != nil:
		return strconv.FormatUint(o.GetPositiveIntValue(), 10)
	case o.NegativeIntValue != nil:
		return strconv.FormatInt(o.GetNegativeIntValue(), 10)
	case o.DoubleValue != nil:
		return formatFloat(o.GetDoubleValue(), 64)
	case o.AggregateValue != nil:
		return "{" + joinTokens(o.GetAggregateValue()) + "}"
	}
	return quote(string(o.StringValue))
}

// joinTokens removes the space that the parser puts after a sign, since prototext refuses "- inf".
func joinTokens(text string) string {
	var out strings.Builder
	for previous := ""; text != ""; {
		token := text[:tokenLength(text)]
		if token != " " || previous != "-" {
			out.WriteString(token)
		}
		previous, text = token, text[len(token):]
	}
	return out.String()
}

func formatFloat(f float64, bits int) string {
	return strings.ToLower(strings.ReplaceAll(strconv.FormatFloat(f, 'g', -1, bits), "+", ""))
}

func quote(text string) string { return `"` + escape(text, utf8.ValidString(text)) + `"` }

func escape(text string, keepUnicode bool) string {
	var out []byte
	for _, b := range []byte(text) {
		switch i := strings.IndexByte("\"\\\n\r\t", b); {
		case i >= 0:
			out = append(out, '\\', `"\nrt`[i])
		case b < ' ', b == 0x7f, b > 0x7f && !keepUnicode:
			out = fmt.Appendf(out, `\%03o`, b)
		default:
			out = append(out, b)
		}
	}
	return string(out)
}
