package decode

import (
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"

	"weir/internal/registry/proto"
	formats "weir/internal/registry/schema"
)

type protoSchema struct{ file proto.File }

func compileProto(main source, references []source) (schema, error) {
	imports := make([]formats.Reference, len(references))
	for i, r := range references {
		imports[i] = formats.Reference{Name: r.name, Text: r.text}
	}
	file, err := proto.LinkForDecoding(formats.Reference{Name: main.name, Text: main.text}, imports)
	if err != nil {
		return nil, err
	}
	return &protoSchema{file}, nil
}

func (*protoSchema) format() Format { return Protobuf }

func (s *protoSchema) message(which selector) (protoreflect.MessageDescriptor, error) {
	messages := s.file.Descriptor.Messages()
	switch {
	case which.name != "":
		return s.file.FindMessage(which.name)
	case which.indexes == nil && messages.Len() == 1:
		return messages.Get(0), nil
	case which.indexes == nil:
		return nil, fmt.Errorf("choose the message with --key-message or --value-message; the file has %s", s.file.MessageNames())
	}
	var m protoreflect.MessageDescriptor
	for _, index := range which.indexes {
		if m = nthMessage(messages, index); m == nil {
			return nil, fmt.Errorf("there is no message with the indexes %v", which.indexes)
		}
		messages = m.Messages()
	}
	return m, nil
}

func nthMessage(messages protoreflect.MessageDescriptors, index int) protoreflect.MessageDescriptor {
	if index < 0 || index >= messages.Len() || messages.Get(index).IsMapEntry() {
		return nil
	}
	return messages.Get(index)
}
