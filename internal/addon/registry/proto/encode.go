package proto

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/datetime"
)

// Encode takes what weir consume prints. That is Protobuf's JSON mapping, except for decimals, Any and unknown fields.
func (s *Schema) Encode(value []byte, message string) ([]byte, error) {
	descriptor, indexes, err := s.chooseMessage(message)
	if err != nil {
		return nil, err
	}
	if err := schema.CheckJSON(value); err != nil {
		return nil, err
	}
	head := encodeIndexes(indexes)
	e := encoder{
		in:  jsontext.NewDecoder(bytes.NewBuffer(value), jsontext.AllowDuplicateNames(true)), // checked above
		out: slices.Grow(head, len(value)),
	}
	if err := e.writeMessage(descriptor, 0); err != nil {
		return nil, err
	}
	// This finds the required fields that are missing.
	if _, err := (payloadChecker{}).checkMessage(descriptor, e.out[len(head):], 0, 0); err != nil {
		return nil, err
	}
	return e.out, nil
}

// encoder converts JSON that is known to be valid. It builds no message, which would take twice as long.
type encoder struct {
	in  *jsontext.Decoder
	out []byte
}

// writtenFields are those of one message. The key of its unknown fields is nil.
type writtenFields []piece[protoreflect.FieldDescriptor]

// readEach consumes an array or an object, and calls read until that has consumed all items or members.
func (e *encoder) readEach(read func() error) error {
	_, err := e.in.ReadToken()
	for err == nil && e.in.PeekKind() != ']' && e.in.PeekKind() != '}' {
		err = read()
	}
	if err == nil {
		_, err = e.in.ReadToken()
	}
	return err
}

// textOf returns a string's content, or another value as it is written.
func textOf(value jsontext.Value) string {
	if text, err := jsontext.AppendUnquote(make([]byte, 0, 64), value); err == nil {
		return string(text)
	}
	return string(value)
}

func (e *encoder) writeMessage(m protoreflect.MessageDescriptor, depth int) error {
	switch {
	case depth > schema.MaxDepth:
		return errTooDeep
	case e.in.PeekKind() != '{', m.ParentFile() == structpb.File_google_protobuf_struct_proto:
		return e.writeWellKnown(dynamicpb.NewMessage(m))
	}
	written := make(writtenFields, 0, min(m.Fields().Len(), 16))
	err := e.readEach(func() error {
		token, err := e.in.ReadToken()
		if err != nil {
			return err
		}
		name := token.String()
		err = e.writeMember(m, name, &written, depth)
		if err != nil && !errors.Is(err, errTooDeep) {
			return fmt.Errorf("%.100s: %w", name, err)
		}
		return err
	})
	if err == nil {
		sortPieces(e.out, written, compareFields)
	}
	return err
}

func (e *encoder) marshal(m proto.Message) (err error) {
	e.out, err = proto.MarshalOptions{Deterministic: true, AllowPartial: true}.MarshalAppend(e.out, m)
	return err
}

func (e *encoder) writeWellKnown(m *dynamicpb.Message) error {
	value, err := e.in.ReadValue()
	if err != nil {
		return err
	}
	if err := fillWellKnown(m, value); err != nil {
		return err
	}
	return e.marshal(m)
}

func fillWellKnown(m protoreflect.Message, value jsontext.Value) error {
	descriptor := m.Descriptor()
	switch _, _, isDecimal := DecimalFields(descriptor); {
	case isDecimal:
		return fillDecimal(m, textOf(value))
	case !HasJSONForm(descriptor):
		return fmt.Errorf("%s needs a JSON object", descriptor.FullName())
	case descriptor.FullName() != "google.protobuf.Timestamp":
		return fillByMapping(m.Interface(), value, string(descriptor.FullName()))
	}
	if t, hasZone, _ := datetime.Parse(textOf(value), time.UTC); hasZone {
		value = append(t.AppendFormat([]byte{'"'}, time.RFC3339Nano), '"')
	}
	return fillByMapping(m.Interface(), value, `timestamp (such as "2026-01-31T14:00:00Z", with a zone)`)
}

func (e *encoder) writeMember(m protoreflect.MessageDescriptor, name string, written *writtenFields, depth int) error {
	f := m.Fields().ByName(protoreflect.Name(name))
	if f == nil {
		f = m.Fields().ByJSONName(name)
	}
	switch {
	case name == "@unknown" && e.in.PeekKind() == '"':
		return e.writeUnknown(m, written)
	case f == nil:
		return fmt.Errorf("%s has no such field", m.FullName())
	case e.in.PeekKind() == 'n' && !takesNull(f):
		return e.in.SkipValue()
	}
	start := len(e.out)
	var err error
	switch {
	case f.IsMap():
		err = e.writeMap(f, depth)
	case f.IsList():
		err = e.writeList(f, depth)
	default:
		err = e.writeSingle(f, depth)
	}
	if err != nil {
		return err
	}
	return written.add(f, start, len(e.out))
}

func takesNull(f protoreflect.FieldDescriptor) bool {
	return !f.IsList() && f.Message() != nil && f.Message().FullName() == "google.protobuf.Value"
}

// add refuses a field that would replace an earlier value.
func (w *writtenFields) add(f protoreflect.FieldDescriptor, start, end int) error {
	oneof := oneofOf(f)
	for _, p := range *w {
		switch {
		case p.key == f:
			return errors.New("the field is given twice")
		case oneof != nil && p.key != nil && oneofOf(p.key) == oneof:
			return fmt.Errorf("%s is also set, and both are in the oneof %s", p.key.Name(), oneof.Name())
		}
	}
	*w = append(*w, piece[protoreflect.FieldDescriptor]{f, start, end})
	return nil
}

// writeUnknown parses the bytes, since a newer schema may declare some of their fields.
func (e *encoder) writeUnknown(m protoreflect.MessageDescriptor, written *writtenFields) error {
	token, err := e.in.ReadToken()
	if err != nil {
		return err
	}
	data, err := base64.StdEncoding.DecodeString(token.String())
	if err != nil {
		return err
	}
	parsed := dynamicpb.NewMessage(m)
	if err := Unmarshal(data, parsed); err != nil {
		return err
	}
	for f, v := range parsed.Range {
		start, single := len(e.out), dynamicpb.NewMessage(m)
		single.Set(f, v)
		if err := e.marshal(single); err != nil {
			return err
		}
		if err := written.add(f, start, len(e.out)); err != nil {
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	start := len(e.out)
	e.out = append(e.out, parsed.GetUnknown()...)
	*written = append(*written, piece[protoreflect.FieldDescriptor]{nil, start, len(e.out)})
	return nil
}

// writeSingle leaves out a zero that readers cannot tell from an absent field.
func (e *encoder) writeSingle(f protoreflect.FieldDescriptor, depth int) error {
	start := len(e.out)
	e.out = appendTag(e.out, f)
	valueStart := len(e.out)
	err := e.writeValue(f, depth)
	if err == nil && !f.HasPresence() && len(bytes.TrimLeft(e.out[valueStart:], "\x00")) == 0 {
		e.out = e.out[:start]
	}
	return err
}

func (e *encoder) writeList(f protoreflect.FieldDescriptor, depth int) error {
	if e.in.PeekKind() != '[' {
		return errors.New("a repeated field needs a JSON array")
	}
	start, packed := len(e.out), f.IsPacked()
	err := e.readEach(func() error {
		if !packed {
			e.out = appendTag(e.out, f)
		}
		return e.writeValue(f, depth)
	})
	if packed && len(e.out) > start {
		tag := protowire.AppendTag(nil, f.Number(), protowire.BytesType)
		e.out = slices.Insert(insertLength(e.out, start), start, tag...)
	}
	return err
}

func (e *encoder) writeMap(f protoreflect.FieldDescriptor, depth int) error {
	if e.in.PeekKind() != '{' {
		return errors.New("a map needs a JSON object")
	}
	var entries []piece[protoreflect.MapKey]
	err := e.readEach(func() error {
		start := len(e.out)
		key, err := e.writeEntry(f, depth)
		entries = append(entries, piece[protoreflect.MapKey]{key, start, len(e.out)})
		return err
	})
	if err != nil {
		return err
	}
	sortPieces(e.out, entries, compareKeys)
	for i := 1; i < len(entries); i++ {
		if compareKeys(entries[i-1].key, entries[i].key) == 0 { // in another spelling
			return fmt.Errorf("the key %.100s is given twice", entries[i].key)
		}
	}
	return nil
}

func (e *encoder) writeEntry(f protoreflect.FieldDescriptor, depth int) (protoreflect.MapKey, error) {
	name, err := e.in.ReadValue()
	if err != nil {
		return protoreflect.MapKey{}, err
	}
	if f.MapKey().Kind() == protoreflect.BoolKind {
		name = name[1 : len(name)-1]
	}
	key, err := convertScalar(f.MapKey(), name)
	if err != nil {
		return protoreflect.MapKey{}, err
	}
	e.out = appendTag(e.out, f)
	start := len(e.out)
	e.out = appendScalar(appendTag(e.out, f.MapKey()), f.MapKey().Kind(), key)
	e.out = appendTag(e.out, f.MapValue())
	err = e.writeValue(f.MapValue(), depth)
	e.out = insertLength(e.out, start)
	return key.MapKey(), err
}

// writeValue writes what follows a tag.
func (e *encoder) writeValue(f protoreflect.FieldDescriptor, depth int) error {
	start := len(e.out)
	switch f.Kind() {
	case protoreflect.MessageKind:
		err := e.writeMessage(f.Message(), depth+1)
		e.out = insertLength(e.out, start)
		return err
	case protoreflect.GroupKind:
		err := e.writeMessage(f.Message(), depth+1)
		e.out = protowire.AppendTag(e.out, f.Number(), protowire.EndGroupType)
		return err
	}
	value, err := e.in.ReadValue()
	if err != nil {
		return err
	}
	v, err := convertScalar(f, value)
	if err == nil {
		e.out = appendScalar(e.out, f.Kind(), v)
	}
	return err
}

// convertScalar reads the usual spellings itself, which is several times faster, and leaves the others to protojson.
func convertScalar(f protoreflect.FieldDescriptor, value jsontext.Value) (protoreflect.Value, error) {
	var wrapper proto.Message // lets protojson apply its rules to one scalar
	switch f.Kind() {
	case protoreflect.EnumKind:
		return convertEnum(f.Enum(), textOf(value))
	case protoreflect.BoolKind:
		if text := string(value); text == "true" || text == "false" {
			return protoreflect.ValueOfBool(text == "true"), nil
		}
		wrapper = new(wrapperspb.BoolValue)
	case protoreflect.StringKind:
		if value.Kind() == '"' {
			return protoreflect.ValueOfString(textOf(value)), nil
		}
		wrapper = new(wrapperspb.StringValue)
	case protoreflect.BytesKind:
		wrapper = new(wrapperspb.BytesValue)
	case protoreflect.FloatKind:
		if v, err := strconv.ParseFloat(string(value), 32); err == nil {
			return protoreflect.ValueOfFloat32(float32(v)), nil
		}
		wrapper = new(wrapperspb.FloatValue)
	case protoreflect.DoubleKind:
		if v, err := strconv.ParseFloat(string(value), 64); err == nil {
			return protoreflect.ValueOfFloat64(v), nil
		}
		wrapper = new(wrapperspb.DoubleValue)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		if v, err := strconv.ParseInt(string(value), 10, 32); err == nil {
			return protoreflect.ValueOfInt32(int32(v)), nil
		}
		wrapper = new(wrapperspb.Int32Value)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		if v, err := strconv.ParseInt(string(value), 10, 64); err == nil {
			return protoreflect.ValueOfInt64(v), nil
		}
		wrapper = new(wrapperspb.Int64Value)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		if v, err := strconv.ParseUint(string(value), 10, 32); err == nil {
			return protoreflect.ValueOfUint32(uint32(v)), nil
		}
		wrapper = new(wrapperspb.UInt32Value)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		if v, err := strconv.ParseUint(string(value), 10, 64); err == nil {
			return protoreflect.ValueOfUint64(v), nil
		}
		wrapper = new(wrapperspb.UInt64Value)
	}
	err := fillByMapping(wrapper, value, f.Kind().String())
	m := wrapper.ProtoReflect()
	return m.Get(m.Descriptor().Fields().Get(0)), err
}

func fillByMapping(m proto.Message, value jsontext.Value, typeName string) error {
	if (protojson.UnmarshalOptions{RecursionLimit: schema.MaxDepth}).Unmarshal(value, m) != nil {
		// The library's error has a position in the value, not in the input.
		return fmt.Errorf("%.100s is not a valid %s", value, typeName)
	}
	return nil
}

func convertEnum(enum protoreflect.EnumDescriptor, text string) (protoreflect.Value, error) {
	for i := range enum.Values().Len() {
		if v := enum.Values().Get(i); text != "" && ValueName(v) == text {
			return protoreflect.ValueOfEnum(v.Number()), nil
		}
	}
	number, err := strconv.ParseInt(text, 10, 32)
	if err != nil || enum.IsClosed() && enum.Values().ByNumber(protoreflect.EnumNumber(number)) == nil {
		return protoreflect.Value{}, fmt.Errorf("the enum %s has no value %.100q", enum.FullName(), text)
	}
	return protoreflect.ValueOfEnum(protoreflect.EnumNumber(number)), nil
}

// fillDecimal keeps the digits as they are written, so 1.50 has the scale 2.
func fillDecimal(m protoreflect.Message, text string) error {
	const maxDigits = 1000
	invalid := fmt.Errorf("%.100q is not a decimal number of at most %d digits", text, maxDigits)
	mantissa, power, hasPower := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(power, 10, 16)
	scale := int64(len(fraction)) - exponent
	if hasPower && err != nil || len(whole+fraction) > maxDigits || max(scale, -scale) > maxDigits || strings.ContainsAny(fraction, "+-") {
		return invalid
	}
	unscaled, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return invalid
	}
	data := make([]byte, unscaled.BitLen()/8+1)
	if unscaled.Sign() < 0 { // two's complement
		unscaled.Add(unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))))
	}
	valueField, scaleField, _ := DecimalFields(m.Descriptor())
	m.Set(valueField, protoreflect.ValueOfBytes(unscaled.FillBytes(data)))
	m.Set(scaleField, protoreflect.ValueOfInt32(int32(scale)))
	return nil
}
