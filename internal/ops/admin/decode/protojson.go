package decode

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	protoschema "weir/internal/addon/registry/proto"
	"weir/internal/common/base/jsonappend"
)

// A message of two bytes takes hundreds in memory, so a payload's parts are counted before they are built.
const (
	maxProtoMessages = 50_000
	maxProtoValues   = 1_000_000
)

func (s *protoSchema) decode(payload []byte, which selector) ([]byte, error) {
	descriptor, err := s.identify(payload, which)
	if err != nil {
		return nil, err
	}
	if err := new(protoCount).add(descriptor, payload, 0); err != nil {
		return nil, err
	}
	m := dynamicpb.NewMessage(descriptor)
	if err := protoschema.Unmarshal(payload, m); err != nil {
		return nil, fmt.Errorf("it is not a %s: %w", descriptor.FullName(), err)
	}
	w := protoWriter{newOutput(payload)}
	if err := w.writeMessage(m, 0); err != nil {
		return nil, err
	}
	return w.json, w.check(0)
}

type protoCount struct{ messages, values int }

func (c *protoCount) add(m protoreflect.MessageDescriptor, data []byte, depth int) error {
	if c.messages++; depth > maxDepth {
		return errTooDeep
	}
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return fmt.Errorf("it is not a %s: %w", m.FullName(), protowire.ParseError(size))
		}
		_, _, tagSize := protowire.ConsumeTag(data)
		body, field := data[tagSize:size], m.Fields().ByNumber(number)
		data, c.values = data[size:], c.values+1
		switch {
		case field == nil || !protoschema.Reads(field, wireType):
			field = nil
		case wireType == protowire.BytesType:
			body, _ = protowire.ConsumeBytes(body)
		case wireType == protowire.StartGroupType:
			body, _ = protowire.ConsumeGroup(number, body)
		default:
			field = nil
		}
		switch {
		case field == nil:
		case field.Message() != nil:
			if err := c.add(field.Message(), body, depth+1); err != nil {
				return err
			}
		case field.IsList():
			c.values += packedCount(field.Kind(), body)
		}
		if c.messages > maxProtoMessages || c.values > maxProtoValues {
			return fmt.Errorf("it has more than %d messages or %d values", maxProtoMessages, maxProtoValues)
		}
	}
	return nil
}

func packedCount(kind protoreflect.Kind, body []byte) (count int) {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind:
		return 0
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return len(body) / 4
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return len(body) / 8
	}
	for _, b := range body {
		if b < 0x80 { // the last byte of a varint
			count++
		}
	}
	return count
}

// protoWriter differs from Protobuf's JSON mapping for the sake of filters: fields keep their names, zero values are
// written, and 64-bit integers are numbers.
type protoWriter struct{ output }

func (w *protoWriter) writeMessage(m protoreflect.Message, depth int) error {
	if done, err := w.writeWellKnown(m, depth); done {
		return err
	}
	w.json = append(w.json, '{')
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		if field.HasPresence() && !m.Has(field) {
			w.limit-- // an absent field costs time too
			continue
		}
		w.json = appendName(w.json, string(field.Name()))
		if err := w.writeField(field, m.Get(field), depth+1); err != nil {
			return err
		}
	}
	if unknown := m.GetUnknown(); len(unknown) > 0 { // a sign of the wrong schema, or of an older one
		w.json = appendBase64(appendName(w.json, "@unknown"), unknown)
	}
	w.json = append(w.json, '}')
	return nil
}

func (w *protoWriter) writeWellKnown(m protoreflect.Message, depth int) (done bool, err error) {
	descriptor := m.Descriptor()
	fields := descriptor.Fields()
	if value, scale, ok := protoschema.DecimalFields(descriptor); ok {
		w.json, err = appendDecimal(w.json, m.Get(value).Bytes(), int(m.Get(scale).Int()))
		return true, err
	}
	switch {
	case !protoschema.HasJSONForm(descriptor):
	case descriptor.ParentFile().Path() == "google/protobuf/wrappers.proto":
		return true, w.writeValue(fields.Get(0), m.Get(fields.Get(0)), depth)
	default:
		text, err := protojson.Marshal(m.Interface())
		if err != nil { // such as a time out of range, which is shown by its fields
			w.limit -= proto.Size(m.Interface())
			return false, nil
		}
		text, err = normalizeJSON(text)
		w.json = append(w.json, text...)
		return true, err
	}
	return false, nil
}

func (w *protoWriter) writeField(field protoreflect.FieldDescriptor, v protoreflect.Value, depth int) error {
	switch {
	case field.IsList():
		w.json = append(w.json, '[')
		for i := range v.List().Len() {
			w.json = jsonappend.Comma(w.json)
			if err := w.writeValue(field, v.List().Get(i), depth); err != nil {
				return err
			}
		}
		w.json = append(w.json, ']')
	case field.IsMap():
		entries := map[string]protoreflect.Value{}
		for key, value := range v.Map().Range {
			entries[key.String()] = value
		}
		w.json = append(w.json, '{')
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			w.json = appendName(w.json, key)
			if err := w.writeValue(field.MapValue(), entries[key], depth); err != nil {
				return err
			}
		}
		w.json = append(w.json, '}')
	default:
		return w.writeValue(field, v, depth)
	}
	return nil
}

func (w *protoWriter) writeValue(field protoreflect.FieldDescriptor, v protoreflect.Value, depth int) error {
	if err := w.check(depth); err != nil {
		return err
	}
	switch field.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return w.writeMessage(v.Message(), depth)
	case protoreflect.StringKind:
		w.json = AppendString(w.json, v.String())
	case protoreflect.BytesKind:
		w.json = appendBase64(w.json, v.Bytes())
	case protoreflect.FloatKind:
		w.json = appendFloat(w.json, v.Float(), 32)
	case protoreflect.DoubleKind:
		w.json = appendFloat(w.json, v.Float(), 64)
	case protoreflect.EnumKind:
		if name := protoschema.ValueName(field.Enum().Values().ByNumber(v.Enum())); name != "" {
			w.json = AppendString(w.json, name)
		} else {
			w.json = strconv.AppendInt(w.json, int64(v.Enum()), 10)
		}
	default: // integers and booleans
		w.json = append(w.json, v.String()...)
	}
	return nil
}
