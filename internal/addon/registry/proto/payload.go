package proto

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/addon/registry/schema"
	"weir/internal/common/base/pace"
)

// maxOtherMessages bounds the further readings of a payload whose indexes may count maps.
const maxOtherMessages = 8

var (
	errBadIndexes = errors.New("the message indexes after the schema's id are malformed")
	errNoMessage  = errors.New("the schema has no message with the record's indexes")
	errTruncated  = errors.New("the data ends inside a value")
	errMalformed  = errors.New("a tag or a number is malformed")
	errBadGroup   = errors.New("a group ends that has not begun")
	errWireType   = errors.New("the value has another type than the field")
	errBadText    = errors.New("a string is not UTF-8")
	errRequired   = errors.New("it is required, and missing")
)

// Validate accepts unknown fields. It refuses a known one with another wire type, which parsers would silently skip.
func (s *Schema) Validate(p schema.Payload) error {
	indexes, data := append(make([]int, 0, 16), 0), p.Data
	var err error
	switch {
	case !p.IDInHeader:
		indexes, data, err = cutIndexes(indexes[:0], p.Data)
	case len(p.Indexes) > 0:
		indexes, _, err = cutIndexes(indexes[:0], p.Indexes)
	}
	if err != nil {
		return err
	}
	c := payloadChecker{p.Pacer}
	err = errNoMessage
	if declared := s.root.at(indexes); declared != nil {
		if _, err = c.checkMessage(declared, data, 0, 0); err == nil {
			return nil
		}
	}
	_, others := s.MessageAt(indexes)
	for _, m := range others[:min(len(others), maxOtherMessages)] {
		if _, err := c.checkMessage(m, data, 0, 0); err == nil {
			return nil
		}
	}
	return err
}

// cutIndexes appends the indexes that data begins with, and returns what follows them.
func cutIndexes(indexes []int, data []byte) (_ []int, rest []byte, _ error) {
	count, size := binary.Varint(data)
	if size <= 0 || count < 0 || count > schema.MaxDepth {
		return nil, nil, errBadIndexes
	}
	data = data[size:]
	if count == 0 {
		return append(indexes, 0), data, nil
	}
	for range count {
		index, size := binary.Varint(data)
		if size <= 0 || index < 0 || index > schema.MaxBytes {
			return nil, nil, errBadIndexes
		}
		indexes, data = append(indexes, int(index)), data[size:]
	}
	return indexes, data, nil
}

// payloadChecker walks through Protobuf's binary encoding.
type payloadChecker struct{ pacer *pace.Pacer }

// checkMessage reads all of data, or up to the end of the group with that number, and returns the length that it read.
// The message of an unknown group is nil.
func (c payloadChecker) checkMessage(
	m protoreflect.MessageDescriptor, data []byte, group protowire.Number, depth int,
) (int, error) {
	if depth > schema.MaxDepth {
		return 0, schema.ErrTooDeep
	}
	var fields protoreflect.FieldDescriptors
	var present []uint64 // a bit for each field, if some are required
	if m != nil {
		fields = m.Fields()
		if m.RequiredNumbers().Len() > 0 {
			present = make([]uint64, fields.Len()/64+1)
		}
	}
	at := 0
	for at < len(data) || group != 0 {
		c.pacer.Spend(1)
		number, wireType, size := protowire.ConsumeTag(data[at:])
		if size < 0 || number > protowire.MaxValidNumber {
			return 0, wireError(size)
		}
		at += size
		if wireType == protowire.EndGroupType {
			if number != group {
				return 0, errBadGroup
			}
			break
		}
		var f protoreflect.FieldDescriptor
		if m != nil {
			f = fields.ByNumber(number)
		}
		if f != nil && !Reads(f, wireType) {
			return 0, schema.InField(string(f.Name()), errWireType)
		}
		size, err := c.checkField(f, number, wireType, data[at:], depth)
		switch {
		case err != nil && f != nil:
			return 0, schema.InField(string(f.Name()), err)
		case err != nil:
			return 0, err
		case present != nil && f != nil:
			present[f.Index()/64] |= 1 << (f.Index() % 64)
		}
		at += size
	}
	if present != nil {
		return at, checkRequired(m, present)
	}
	return at, nil
}

func checkRequired(m protoreflect.MessageDescriptor, present []uint64) error {
	required := m.RequiredNumbers()
	for i := range required.Len() {
		if f := m.Fields().ByNumber(required.Get(i)); present[f.Index()/64]&(1<<(f.Index()%64)) == 0 {
			return schema.InField(string(f.Name()), errRequired)
		}
	}
	return nil
}

// checkField returns the length of the value that data begins with. The field is nil if it is unknown.
func (c payloadChecker) checkField(
	f protoreflect.FieldDescriptor, number protowire.Number, wireType protowire.Type, data []byte, depth int,
) (int, error) {
	switch {
	case wireType == protowire.StartGroupType && f == nil:
		return c.checkMessage(nil, data, number, depth+1)
	case wireType == protowire.StartGroupType:
		return c.checkMessage(f.Message(), data, number, depth+1)
	case wireType == protowire.BytesType && f != nil:
		body, size := protowire.ConsumeBytes(data)
		if size < 0 {
			return 0, wireError(size)
		}
		return size, c.checkBody(f, body, depth)
	}
	size := protowire.ConsumeFieldValue(number, wireType, data)
	if size < 0 {
		return 0, wireError(size)
	}
	return size, nil
}

// checkBody checks a value that has a length.
func (c payloadChecker) checkBody(f protoreflect.FieldDescriptor, body []byte, depth int) error {
	switch kind := f.Kind(); kind {
	case protoreflect.MessageKind:
		_, err := c.checkMessage(f.Message(), body, 0, depth+1)
		return err
	case protoreflect.StringKind:
		if !utf8.Valid(body) && needsUTF8(f) {
			return errBadText
		}
	case protoreflect.BytesKind:
	default: // packed numbers
		for wireType := wireTypeOf(kind); len(body) > 0; {
			c.pacer.Spend(1)
			size := protowire.ConsumeFieldValue(0, wireType, body)
			if size < 0 {
				return wireError(size)
			}
			body = body[size:]
		}
	}
	return nil
}

// needsUTF8 is true in proto3, false in proto2, and a feature in the editions. The library has no other access to it.
func needsUTF8(f protoreflect.FieldDescriptor) bool {
	field, ok := f.(interface{ EnforceUTF8() bool })
	return ok && field.EnforceUTF8()
}

func wireError(code int) error {
	if errors.Is(protowire.ParseError(code), io.ErrUnexpectedEOF) {
		return errTruncated
	}
	return errMalformed
}

// Unmarshal fills a message, which may lack required fields. The library panics if an entry of a map repeats its key
// with another wire type.
func Unmarshal(data []byte, m proto.Message) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the Protobuf decoder failed: %v", cause)
		}
	}()
	return proto.UnmarshalOptions{AllowPartial: true, RecursionLimit: schema.MaxDepth}.Unmarshal(data, m)
}

// Reads reports whether a value of that wire type belongs to the field. Repeated numbers may be packed or not.
func Reads(f protoreflect.FieldDescriptor, wireType protowire.Type) bool {
	own := wireTypeOf(f.Kind())
	return wireType == own || wireType == protowire.BytesType && own != protowire.StartGroupType && f.IsList()
}

func wireTypeOf(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}
