package jsonschema

import (
	"slices"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/addon/registry/schema"
)

// laterKeywords constrain a value in draft 2020-12, and mean nothing in draft 7.
var laterKeywords = []string{
	"prefixItems", "dependentRequired", "dependentSchemas", "unevaluatedItems", "unevaluatedProperties",
	"minContains", "maxContains",
}

// compileByDraft compiles a schema, and changes document. Without $schema, Java reads draft 7, and Python and Go read
// 2020-12. A keyword that only the later one has shows which the author meant.
func compileByDraft(document any, source schema.Source) (*lib.Schema, error) {
	if meansLaterDraft(document, source.References) {
		copied, err := decode(source.Text)
		if err != nil {
			return nil, err
		}
		compiled, err := compile(copied, source.References, lib.Draft2020, nil)
		if err == nil { // otherwise it also has what only draft 7 allows
			return compiled, nil
		}
	}
	return compile(document, source.References, lib.Draft7, nil)
}

func meansLaterDraft(document any, references []schema.Reference) bool {
	root, _ := document.(map[string]any)
	if _, namesDraft := root["$schema"]; namesDraft {
		return false
	}
	return hasLaterKeyword(document) || slices.ContainsFunc(references, func(r schema.Reference) bool {
		referenced, err := decode(r.Text) // the loader reports a malformed reference if the schema uses it
		return err == nil && meansLaterDraft(referenced, nil)
	})
}

// hasLaterKeyword searches a subschema, or a list of them. The names of properties and literal values do not count.
func hasLaterKeyword(v any) bool {
	if list, isList := v.([]any); isList {
		return slices.ContainsFunc(list, hasLaterKeyword)
	}
	keywords, _ := v.(map[string]any)
	for key, value := range keywords {
		switch {
		case slices.Contains(laterKeywords, key):
			return true
		case slices.Contains(schemaKeywords, key) && hasLaterKeyword(value):
			return true
		case slices.Contains(nameKeywords, key) && slices.ContainsFunc(members(value), hasLaterKeyword):
			return true
		}
	}
	return false
}
