package schemas

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/types/dynamicpb"

	"weir/internal/addon/registry/proto"
	"weir/internal/addon/registry/schema"
)

// FindEncoder returns an encoder with the schema id and the Protobuf message that data begins with.
// If several subjects have that schema, it prefers the given one.
func FindEncoder(ctx context.Context, registry *sr.Client, data []byte, subject string) (*Encoder, error) {
	id, afterID, err := new(sr.ConfluentHeader).DecodeID(data)
	if err != nil {
		return nil, err
	}
	uses, err := registry.SchemaVersionsByID(ctx, id)
	if err != nil {
		return nil, Explain(err)
	}
	if len(uses) == 0 {
		return nil, fmt.Errorf("schema %d is deleted, or in no subject that you may read", id)
	}
	preferred := slices.IndexFunc(uses, func(use sr.SubjectVersion) bool { return use.Subject == subject })
	use := uses[max(0, preferred)]
	e, err := NewEncoder(ctx, registry, Choice{Subject: use.Subject, Version: use.Version})
	if err != nil {
		return nil, err
	}
	if file, ok := e.schema.(*proto.Schema); ok {
		message, _, err := newMessage(file, afterID)
		if err != nil {
			return nil, err
		}
		e.choice.Message = string(message.Descriptor().FullName())
	}
	return e, nil
}

// newMessage returns an empty message of the type that the indexes name, and the payload that follows them.
func newMessage(file *proto.Schema, afterID []byte) (*dynamicpb.Message, []byte, error) {
	indexes, payload, err := new(sr.ConfluentHeader).DecodeIndex(afterID, schema.MaxDepth)
	if err != nil {
		return nil, nil, err
	}
	descriptor, _ := file.MessageAt(indexes)
	if descriptor == nil {
		return nil, nil, fmt.Errorf("the schema has no message with the indexes %v", indexes)
	}
	return dynamicpb.NewMessage(descriptor), payload, nil
}
