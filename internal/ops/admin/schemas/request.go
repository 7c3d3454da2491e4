package schemas

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// schemaKeywords are those of which the top of every useful Avro schema or JSON Schema has one.
var schemaKeywords = strings.Fields(`$schema $id $ref $dynamicRef $recursiveRef $defs definitions type enum const
	allOf anyOf oneOf not if properties patternProperties additionalProperties unevaluatedProperties propertyNames
	required dependencies dependentRequired dependentSchemas minProperties maxProperties items prefixItems contains
	unevaluatedItems minItems maxItems uniqueItems pattern format minLength maxLength minimum maximum
	exclusiveMinimum exclusiveMaximum multipleOf`)

// annotations may be all that a JSON Schema has which is meant to accept everything.
var annotations = []string{"title", "description", "$comment", "default", "examples"}

var errNoSchema = errors.New(`it is JSON, but no schema: it has no keyword such as "type", "properties" or "$schema"`)

// Unwrap returns the schema in the body of a request to a registry, or of its response, and false for another text.
// It refuses an object that is no schema at all, which would pass as a JSON Schema that accepts every record.
func Unwrap(text string) (s sr.Schema, isWrapped bool, _ error) {
	members := readMembers(text)
	isPlain := true
	for name := range members {
		if slices.Contains(schemaKeywords, name) {
			return s, false, nil
		}
		isPlain = isPlain && slices.Contains(annotations, name)
	}
	switch {
	case isPlain:
		return s, false, nil
	case members["schema"] == nil && holdsSchemas(text):
		return s, false, nil
	case members["schema"] == nil:
		return s, false, errNoSchema
	}
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return s, false, fmt.Errorf("it looks like a request to a schema registry, but is not a valid one: %w", err)
	}
	if guessed, isSure := GuessType("", s.Schema); isSure && members["schemaType"] == nil {
		s.Type = guessed
	}
	return s, true, nil
}

// holdsSchemas reports whether a JSON object has a keyword at any depth, as a file of shared definitions does.
func holdsSchemas(text string) bool {
	isPresent := func(keyword string) bool { return strings.Contains(text, `"`+keyword+`"`) }
	return slices.ContainsFunc(schemaKeywords, isPresent)
}

// readMembers returns nil unless the text is a JSON object.
func readMembers(text string) (members map[string]json.RawMessage) {
	if json.Unmarshal([]byte(text), &members) != nil {
		return nil
	}
	return members
}

// Complete unwraps a schema that a user has given, and adds the request's references to those beside it.
// It reports whether that has settled the type.
func Complete(given *sr.Schema) (hasType bool, _ error) {
	inner, isWrapped, err := Unwrap(given.Schema)
	if !isWrapped {
		return false, err
	}
	for _, r := range inner.References {
		isNamed := func(other sr.SchemaReference) bool { return other.Name == r.Name }
		if !slices.ContainsFunc(given.References, isNamed) {
			given.References = append(given.References, r)
		}
	}
	inner.References = given.References
	*given = inner
	return true, nil
}
