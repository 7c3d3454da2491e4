package proto

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"weir/internal/registry/schema"
)

// Encode takes what weir consume prints. That is Protobuf's JSON mapping, except for decimals, Any and unknown fields.
func (s *Schema) Encode(value []byte, message string) ([]byte, error) {
	descriptor, indexes, err := s.chooseMessage(message)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(value) {
		return nil, errors.New("the value is not UTF-8")
	}
	var tree any
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	if err := decoder.Decode(&tree); err != nil {
		return nil, fmt.Errorf("the value is not JSON: %w", err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, errors.New("text follows the JSON value")
	}
	m := dynamicpb.NewMessage(descriptor)
	if err := fillMessage(m, tree, 0); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(encodeIndexes(indexes), m)
}

func fillMessage(m protoreflect.Message, value any, depth int) error {
	descriptor := m.Descriptor()
	object, isObject := value.(map[string]any)
	switch _, _, isDecimal := DecimalFields(descriptor); {
	case depth > schema.MaxDepth:
		return errTooDeep
	case isDecimal && !isObject:
		return fillDecimal(m, fmt.Sprint(value))
	case HasJSONForm(descriptor) && (!isObject || descriptor.ParentFile().Path() == "google/protobuf/struct.proto"):
		return fillByMapping(m.Interface(), value, string(descriptor.FullName()))
	case !isObject:
		return fmt.Errorf("%s needs a JSON object", descriptor.FullName())
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if err := fillMember(m, name, object[name], depth); err != nil {
			if err == errTooDeep {
				return err
			}
			return fmt.Errorf("%.100s: %w", name, err)
		}
	}
	return nil
}

func fillMember(m protoreflect.Message, name string, value any, depth int) error {
	fields := m.Descriptor().Fields()
	f := fields.ByName(protoreflect.Name(name))
	if f == nil {
		f = fields.ByJSONName(name)
	}
	switch text, isText := value.(string); {
	case name == "@unknown" && isText:
		data, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return err
		}
		return proto.UnmarshalOptions{Merge: true, AllowPartial: true, RecursionLimit: schema.MaxDepth}.Unmarshal(data, m.Interface())
	case f == nil:
		return fmt.Errorf("%s has no such field", m.Descriptor().FullName())
	case value == nil && (f.IsList() || f.Message() == nil || f.Message().FullName() != "google.protobuf.Value"):
		return nil
	case m.Has(f):
		return errors.New("the field is given twice")
	case oneofOf(f) != nil && m.WhichOneof(oneofOf(f)) != nil:
		return fmt.Errorf("%s is also set, and both are in the oneof %s", m.WhichOneof(oneofOf(f)).Name(), oneofOf(f).Name())
	case f.IsMap():
		return fillMap(m.Mutable(f).Map(), f, value, depth)
	case f.IsList():
		return fillList(m.Mutable(f).List(), f, value, depth)
	}
	v, err := convert(f, value, depth)
	if err == nil {
		m.Set(f, v)
	}
	return err
}

func fillList(list protoreflect.List, f protoreflect.FieldDescriptor, value any, depth int) error {
	elements, ok := value.([]any)
	if !ok {
		return errors.New("a repeated field needs a JSON array")
	}
	for _, element := range elements {
		v, err := convert(f, element, depth)
		if err != nil {
			return err
		}
		list.Append(v)
	}
	return nil
}

func fillMap(entries protoreflect.Map, f protoreflect.FieldDescriptor, value any, depth int) error {
	object, ok := value.(map[string]any)
	if !ok {
		return errors.New("a map needs a JSON object")
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		var written any = name
		if f.MapKey().Kind() == protoreflect.BoolKind && (name == "true" || name == "false") {
			written = name == "true"
		}
		key, err := convert(f.MapKey(), written, depth)
		if err != nil {
			return err
		}
		v, err := convert(f.MapValue(), object[name], depth)
		if err != nil {
			return err
		}
		entries.Set(key.MapKey(), v)
	}
	return nil
}

func convert(f protoreflect.FieldDescriptor, value any, depth int) (protoreflect.Value, error) {
	var wrapper proto.Message // lets protojson apply its rules to one scalar
	switch f.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		m := dynamicpb.NewMessage(f.Message())
		return protoreflect.ValueOfMessage(m), fillMessage(m, value, depth+1)
	case protoreflect.EnumKind:
		return convertEnum(f.Enum(), fmt.Sprint(value))
	case protoreflect.BoolKind:
		wrapper = new(wrapperspb.BoolValue)
	case protoreflect.StringKind:
		wrapper = new(wrapperspb.StringValue)
	case protoreflect.BytesKind:
		wrapper = new(wrapperspb.BytesValue)
	case protoreflect.FloatKind:
		wrapper = new(wrapperspb.FloatValue)
	case protoreflect.DoubleKind:
		wrapper = new(wrapperspb.DoubleValue)
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		wrapper = new(wrapperspb.Int32Value)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind:
		wrapper = new(wrapperspb.Int64Value)
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		wrapper = new(wrapperspb.UInt32Value)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		wrapper = new(wrapperspb.UInt64Value)
	}
	err := fillByMapping(wrapper, value, f.Kind().String())
	m := wrapper.ProtoReflect()
	return m.Get(m.Descriptor().Fields().Get(0)), err
}

func fillByMapping(m proto.Message, value any, typeName string) error {
	text, err := json.Marshal(value)
	if err == nil && (protojson.UnmarshalOptions{RecursionLimit: schema.MaxDepth}).Unmarshal(text, m) != nil {
		return fmt.Errorf("%.100s is not a valid %s", text, typeName) // protojson's error has a position in text, not in the input
	}
	return err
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
