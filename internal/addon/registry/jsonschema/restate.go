package jsonschema

import (
	"encoding/json"
	"slices"
	"strings"
)

var annotations = []string{
	"$comment", "$vocabulary", "contentEncoding", "contentMediaType", "contentSchema", "deprecated", "description",
	"examples", "readOnly", "title", "writeOnly",
}

// affectedKinds returns the kinds of value that a keyword can reject, or 0 if it is not a constraint.
func affectedKinds(keyword string) kinds {
	switch keyword {
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf":
		return number
	case "minLength", "maxLength", "pattern", "format":
		return str
	case "items", "prefixItems", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains":
		return array
	case "properties", "patternProperties", "additionalProperties", "required", "minProperties", "maxProperties",
		"dependencies", "propertyNames":
		return object
	case "type", "enum", "allOf", "anyOf", "oneOf", "not":
		return allKinds
	}
	return 0
}

// declaredKinds returns the kinds that the value of "type" names, or all if it is not understood.
func declaredKinds(value any) kinds {
	names, isList := value.([]any)
	if !isList {
		names = []any{value}
	}
	var declared kinds
	for _, name := range names {
		text, _ := name.(string)
		i := slices.Index(kindNames, text)
		if i < 0 {
			return allKinds
		}
		declared |= 1 << i
	}
	if declared == 0 {
		return allKinds
	}
	return declared
}

// dropIgnored removes the keywords of a subschema that have no effect, unless a $ref may point into them.
func (r *repairer) dropIgnored(v map[string]any, draft int) {
	declared := declaredKinds(v["type"])
	if _, refers := v["$ref"].(string); refers && draft < 2019 {
		declared = 0 // these drafts ignore the keywords beside $ref
	}
	for keyword, value := range v {
		affected := affectedKinds(keyword)
		_, isObject := value.(map[string]any)
		switch {
		case r.steps[keyword] && len(members(value)) > 0:
		case keyword == "type" && declared != 0: // null could mean "null" as well as any type
		case slices.Contains(annotations, keyword),
			affected != 0 && (value == nil || affected&declared == 0),
			isDefinitions(keyword) && !isObject:
			delete(v, keyword)
		}
	}
}

// restate rewrites the keywords of a subschema that are redundant or spelled as in another draft.
func (r *repairer) restate(v map[string]any, draft int) {
	if _, ok := v["required"].(bool); ok {
		delete(v, "required") // of draft 3, and not enforced by the validators of later ones
	}
	if _, ok := v["format"].(string); !ok {
		delete(v, "format")
	}
	for _, keyword := range []string{"minLength", "minItems", "minProperties"} {
		if n, _ := v[keyword].(json.Number); strings.HasPrefix(string(n), "-") {
			delete(v, keyword)
		}
	}
	for _, keyword := range []string{"enum", "anyOf", "oneOf"} {
		if list, ok := v[keyword].([]any); ok && len(list) == 0 {
			delete(v, keyword)
			v["not"] = map[string]any{}
		}
	}
	for _, keyword := range []string{"type", "enum", "required"} {
		r.dropRepeats(v, keyword)
	}
	for _, keyword := range []string{"dependencies", "dependentRequired"} {
		lists, _ := v[keyword].(map[string]any)
		for name := range lists {
			r.dropRepeats(lists, name)
			dropEmptyList(lists, name)
		}
	}
	restateBound(v, "minimum", "exclusiveMinimum", lower, draft)
	restateBound(v, "maximum", "exclusiveMaximum", upper, draft)
	restateTuple(v, draft)
	for _, keyword := range []string{"required", "allOf", "prefixItems"} {
		dropEmptyList(v, keyword)
	}
}

func dropEmptyList(v map[string]any, key string) {
	if list, ok := v[key].([]any); ok && len(list) == 0 {
		delete(v, key)
	}
}

func (r *repairer) dropRepeats(v map[string]any, key string) {
	list, ok := v[key].([]any)
	if !ok {
		return
	}
	seen := map[string]bool{}
	distinct := []any{}
	for _, item := range list {
		text := canonical(item)
		r.spend(1 + len(text)/16)
		if !seen[text] {
			distinct = append(distinct, item)
		}
		seen[text] = true
	}
	v[key] = distinct
}

// restateBound converts an exclusive bound, which is a flag in draft 4 and a number in later drafts.
func restateBound(v map[string]any, inclusive, exclusive string, at side, draft int) {
	limit, limited := v[inclusive].(json.Number)
	switch value := v[exclusive].(type) {
	case bool:
		if !value || !limited {
			delete(v, exclusive)
		} else if draft > 4 {
			v[exclusive] = limit
		}
	case json.Number:
		switch {
		case draft > 4:
		case limited && rational(limit).Cmp(rational(value)) == int(at):
			delete(v, exclusive)
		default:
			v[inclusive], v[exclusive] = value, true
		}
	}
}

// restateTuple converts a list in "items" that is empty, or that the draft expects in "prefixItems".
func restateTuple(v map[string]any, draft int) {
	tuple, ok := v["items"].([]any)
	if !ok || len(tuple) > 0 && draft < 2020 || v["prefixItems"] != nil {
		return
	}
	v["prefixItems"] = tuple
	delete(v, "items")
	if rest, ok := v["additionalItems"]; ok {
		v["items"] = rest
		delete(v, "additionalItems")
	}
}
