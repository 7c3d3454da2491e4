// Package anyformat parses a schema of any of the registry's formats.
package anyformat

import (
	"fmt"

	"weir/internal/addon/registry/avro"
	"weir/internal/addon/registry/jsonschema"
	"weir/internal/addon/registry/proto"
	"weir/internal/addon/registry/schema"
)

var parsers = map[schema.Type]schema.Parser{
	schema.Avro: avro.Parse, schema.Protobuf: proto.Parse, schema.JSON: jsonschema.Parse,
}

// Parse calls the schema.Parser of a type.
func Parse(t schema.Type, source schema.Source) (schema.Schema, error) {
	parse := parsers[t]
	if parse == nil {
		return nil, fmt.Errorf("unknown schemaType %.50q; use AVRO, PROTOBUF or JSON", t)
	}
	return parse(source)
}
