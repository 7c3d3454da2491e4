package jsonschema

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/addon/registry/schema"
)

// The library refuses every departure from a draft's meta-schema, although most leave no doubt about the valid values.
// A repairer removes what cannot affect them, and restates the rest for the draft in force. The stored text stays as
// it was sent.
type repairer struct {
	steps map[string]bool // the parts of the JSON pointers in all values of $ref
	names map[string]bool // their file names and anchors

	resources []*resource // those around the current subschema, outermost first
	named     int         // how many ids and anchors have been kept because a $ref may name them
	budget
}

// resource is a document or a subschema with an id. JSON pointers within it start from it.
type resource struct {
	object   map[string]any
	followed map[string]bool // the pointers that lead somewhere from here
}

var (
	schemaKeywords = []string{
		"additionalItems", "additionalProperties", "allOf", "anyOf", "contains", "else", "if", "items", "not", "oneOf",
		"prefixItems", "propertyNames", "then", "unevaluatedItems", "unevaluatedProperties",
	}
	draftsByPath = map[string]int{
		"draft-04/schema": 4, "draft-06/schema": 6, "draft-07/schema": 7,
		"draft/2019-09/schema": 2019, "draft/2020-12/schema": 2020, "schema": 2020,
	}
)

func compileRepaired(source schema.Source) (*lib.Schema, error) {
	document, err := decode(source.Text)
	if err != nil {
		return nil, err
	}
	r := &repairer{steps: map[string]bool{}, names: map[string]bool{}, budget: schema.MaxSteps}
	r.collectTargets(document)
	for _, reference := range source.References {
		// The loader reports a malformed reference if the schema uses it.
		if referenced, err := decode(reference.Text); err == nil {
			r.collectTargets(referenced)
		}
	}
	compiled, err := compile(document, source.References, lib.Draft7, r)
	if r.budget < 0 {
		return nil, errTooLarge
	}
	return compiled, err
}

func splitPointer(pointer string) []string {
	steps := strings.Split(pointer, "/")[1:]
	for i, step := range steps {
		steps[i] = strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~")
	}
	return steps
}

func isAnchor(fragment string) bool { return fragment != "" && fragment[0] != '/' }

func idOf(v map[string]any) string {
	modern, _ := v["$id"].(string)
	old, _ := v["id"].(string)
	return cmp.Or(modern, old)
}

func (r *repairer) collectTargets(v any) {
	object, _ := v.(map[string]any)
	for _, keyword := range []string{"$ref", "$dynamicRef"} {
		target, ok := object[keyword].(string)
		if !ok {
			continue
		}
		file, fragment := splitTarget(target)
		if file != "" {
			r.names[path.Base(file)] = true
		}
		if isAnchor(fragment) {
			r.names[fragment] = true
		}
		for _, step := range splitPointer(fragment) {
			r.steps[step] = true
		}
	}
	for _, member := range members(v) {
		r.collectTargets(member)
	}
}

// repairDocument changes a document in place. A nil repairer does nothing.
func (r *repairer) repairDocument(document any) {
	if root, ok := document.(map[string]any); ok && r != nil {
		r.repairObject(root, 7)
	}
}

// repair returns the repaired form of a subschema or of a list of them.
func (r *repairer) repair(v any, draft int) any {
	r.spend(1)
	switch v := v.(type) {
	case map[string]any:
		r.repairObject(v, draft)
	case []any:
		for i := range v {
			v[i] = r.repair(v[i], draft)
		}
	case bool:
		if draft == 4 && v {
			return map[string]any{}
		}
		if draft == 4 {
			return map[string]any{"not": map[string]any{}}
		}
	}
	return v
}

func (r *repairer) repairObject(v map[string]any, draft int) {
	if !r.spend(1 + len(v)) {
		return
	}
	outer := r.resources
	own := &resource{object: v, followed: map[string]bool{}}
	declared := repairDraft(v)
	file, _ := splitTarget(idOf(v))
	isResource := len(outer) == 0 || file != ""
	changesDraft := isResource && declared != 0 && declared != draft
	if changesDraft {
		draft = declared
	}
	if isResource {
		r.resources = append(slices.Clip(outer), own)
	}
	r.dropIgnored(v, draft)
	r.restate(v, draft)
	r.repairReference(v, draft)
	r.repairChildren(v, draft)
	r.resources = outer
	r.repairIDs(v, len(outer) == 0 || changesDraft || len(own.followed) > 0)
}

// repairDraft returns the draft that $schema names. If it names none, it is removed, and the result is 0.
func repairDraft(v map[string]any) int {
	address, _ := v["$schema"].(string)
	_, name, _ := strings.Cut(strings.TrimRight(address, "#/ "), "json-schema.org/")
	if draftsByPath[name] == 0 {
		delete(v, "$schema")
	} else {
		v["$schema"] = "https://json-schema.org/" + name
	}
	return draftsByPath[name]
}

func (r *repairer) repairChildren(v map[string]any, draft int) {
	for _, keyword := range schemaKeywords {
		child, present := v[keyword]
		_, isBool := child.(bool)
		validInEveryDraft := isBool && strings.HasPrefix(keyword, "additional")
		if present && !validInEveryDraft {
			v[keyword] = r.repair(child, draft)
		}
	}
	for _, keyword := range nameKeywords {
		children, _ := v[keyword].(map[string]any)
		for _, name := range sortedKeys(children) {
			before := r.named
			children[name] = r.repair(children[name], draft)
			if isDefinitions(keyword) && !r.steps[name] && r.named == before {
				delete(children, name) // nothing uses it
			}
		}
	}
}

func isDefinitions(keyword string) bool { return keyword == "definitions" || keyword == "$defs" }

// repairReference escapes a $ref, and repairs its target if that is in a place that no draft knows.
func (r *repairer) repairReference(v map[string]any, draft int) {
	target, ok := v["$ref"].(string)
	if !ok {
		return
	}
	file, fragment := splitTarget(target)
	if fragment != "" {
		v["$ref"] = file + "#" + escapeFragment(fragment)
	}
	if file != "" || isAnchor(fragment) {
		return
	}
	steps := splitPointer(fragment)
	around := r.resources
	for i, start := range slices.Backward(around) {
		if !r.spend(nameCost(steps...)) || start.followed[fragment] {
			return
		}
		found := follow(start.object, steps)
		if found == nil {
			continue // the author did not mean this id as a new start
		}
		start.followed[fragment] = true
		isKnownPlace := len(steps) == 2 && slices.Contains(nameKeywords, steps[0])
		if len(steps) > 0 && !isKnownPlace {
			r.resources = around[:i+1]
			r.repair(found, draft)
			r.resources = around
		}
		return
	}
}

func follow(v any, steps []string) any {
	for _, step := range steps {
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		v = object[step]
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(list) {
			v = list[i]
		}
	}
	return v
}

// repairIDs removes the ids and anchors that nothing uses, since generators repeat and misspell them.
func (r *repairer) repairIDs(v map[string]any, isBase bool) {
	for _, keyword := range []string{"id", "$id", "$anchor", "$dynamicAnchor"} {
		id, isText := v[keyword].(string)
		file, fragment := splitTarget(id)
		switch {
		case !isText && r.steps[keyword] && len(members(v[keyword])) > 0: // a $ref may point into it
		case r.names[fragment] || file != "" && r.names[path.Base(file)]:
			r.named++
		case isBase && file != "" && strings.HasSuffix(keyword, "id"):
			v[keyword] = file
			if strings.ContainsAny(file, " <>{}\\") {
				v[keyword] = "urn:" + escapeFragment(file) // it is no URL, but still starts a resource
			}
		default:
			delete(v, keyword)
		}
	}
}
