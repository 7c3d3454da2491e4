package decode

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/addon/registry/proto"
	formats "weir/internal/addon/registry/schema"
)

type protoSchema struct{ file *proto.Schema }

func compileProto(main source, references []source) (schema, error) {
	imports := make([]formats.Reference, len(references))
	for i, r := range references {
		imports[i] = formats.Reference{Name: r.name, Text: r.text}
	}
	file, err := proto.Link(formats.Reference{Name: main.name, Text: main.text}, imports)
	if err != nil {
		return nil, err
	}
	return &protoSchema{file}, nil
}

func (*protoSchema) format() Format { return Protobuf }

// message returns the message of a record that has no indexes, or whose message the user has named.
func (s *protoSchema) message(which selector) (protoreflect.MessageDescriptor, error) {
	messages := s.file.Descriptor.Messages()
	switch {
	case which.name != "":
		return s.file.FindMessage(which.name)
	case messages.Len() == 1:
		return messages.Get(0), nil
	}
	return nil, fmt.Errorf("choose the message with --key-message or --value-message; the file has %s",
		s.file.MessageNames())
}

// identify returns the message of a record. Some serializers count the entries of maps although the stored text does
// not declare them, so the payload has to rule out the messages that it cannot be.
func (s *protoSchema) identify(payload []byte, which selector) (protoreflect.MessageDescriptor, error) {
	if which.name != "" || which.indexes == nil {
		return s.message(which)
	}
	declared, others := s.file.MessageAt(which.indexes)
	if declared != nil && len(others) == 0 {
		return declared, nil
	}
	var fitting []protoreflect.MessageDescriptor
	if declared != nil && fits(declared, payload) {
		fitting = append(fitting, declared)
	}
	const maxTried = 100 // each try reads the payload; the other messages are not ruled out
	for i, m := range others {
		if i >= maxTried || fits(m, payload) {
			fitting = append(fitting, m)
		}
	}
	switch {
	case len(fitting) == 1:
		return fitting[0], nil
	case len(fitting) > 1:
		err := fmt.Errorf("it is a %s or a %s, depending on whether its writer counted maps in the indexes %v; "+
			"choose with --value-schema and --value-message, or their forms for keys",
			fitting[0].FullName(), fitting[1].FullName(), which.indexes)
		if fitting[0] != declared || which.idIgnored || s.file.HasDoubtfulIndexes() {
			return nil, err
		}
		if which.warn != nil {
			which.warn(err)
		}
	case declared == nil:
		return nil, fmt.Errorf("there is no message with the indexes %v", which.indexes)
	}
	return declared, nil
}

// fits reports whether a message has a field of the right encoding for each of the payload's outermost values.
func fits(m protoreflect.MessageDescriptor, payload []byte) bool {
	for len(payload) > 0 {
		number, wireType, size := protowire.ConsumeField(payload)
		if size < 0 {
			return false
		}
		payload = payload[size:]
		switch field := m.Fields().ByNumber(number); {
		case m.ExtensionRanges().Has(number):
		case field == nil, !proto.Reads(field, wireType):
			return false
		}
	}
	return true
}
