package registry

import (
	"encoding/json"
	"strings"

	"weir/internal/addon/registry/schema"
)

// TypeNames returns the names after which serializers call a schema's subject: Avro's full name, the title of a JSON
// Schema, or any message of a Protobuf file. Only Protobuf needs parsed, and has no names without it.
func (d Definition) TypeNames(parsed schema.Schema) []string {
	if file, ok := parsed.(interface{ TypeNames() []string }); ok {
		return file.TypeNames()
	}
	var top any
	if json.Unmarshal([]byte(d.Text), &top) != nil {
		return nil
	}
	members, _ := top.(map[string]any)
	text := func(key string) string {
		value, _ := members[key].(string)
		return value
	}
	name, isBare := top.(string)
	switch {
	case d.Format() == schema.JSON:
		name = text("title")
	case isBare:
	case text("name") == "":
		name = text("type")
	case text("namespace") == "" || strings.Contains(text("name"), "."):
		name = text("name")
	default:
		name = text("namespace") + "." + text("name")
	}
	if name == "" {
		return nil
	}
	return []string{name}
}
