package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/registry/schema"
)

// fault is a keyword that a value does not satisfy. It is put into words late, since choices discard most.
type fault struct {
	keyword string
	node    *node
	value   int
	missing string   // the property that dependentRequired asks for
	pattern *pattern // the one that has left a verdict unsure
	depth   int      // of the value, below the one that is being checked
}

// explain shows names that the schema does not declare only if it may reveal the record's content.
func (d *document) explain(f fault, reveal bool) error {
	path, reason := "", d.describe(f)
	for v := 0; v < f.value; {
		for i, member := range d.members(v) {
			if f.value >= d.next(member) {
				continue
			}
			step := "*"
			if d.kind(v) == array {
				step = strconv.Itoa(i)
			} else if reveal || d.tokens[member-1].declared {
				step = d.unquote(member - 1)
			}
			path, v = path+"/"+clip(step), member
			break
		}
	}
	if path == "" {
		return errors.New(clip(reason))
	}
	return fmt.Errorf("at '%s': %s", schema.JoinPath("", path), clip(reason))
}

// describe uses only the schema's text and the value's type.
func (d *document) describe(f fault) string {
	n := f.node
	switch f.keyword {
	case "type":
		if n.kinds == 0 {
			return "the schema allows no value here"
		}
		return fmt.Sprintf("got %s, want %s", d.kind(f.value)&^integer, n.kinds)
	case "enum":
		return "value must be one of " + n.listedValues
	case "required":
		return fmt.Sprintf("missing property '%s'", d.findMissing(f.value, n.Required))
	case "dependentRequired":
		return fmt.Sprintf("missing property '%s', which another one requires", f.missing)
	case "pattern":
		return fmt.Sprintf("the string does not match the pattern %q", n.Pattern)
	case "format":
		return "the string is not a valid " + n.format()
	case "uniqueItems":
		return "two items are equal"
	case "anyOf":
		return fmt.Sprintf("got %s, which no branch of anyOf or oneOf takes", d.kind(f.value)&^integer)
	case "oneOf":
		return "the value fits several branches of oneOf"
	case "multipleOf":
		return "the value violates multipleOf " + decimal(n.MultipleOf)
	}
	reason := "the value violates " + f.keyword
	if i := slices.IndexFunc(n.bounds, func(b threshold) bool { return b.keyword == f.keyword }); i >= 0 {
		return reason + " " + decimal(n.bounds[i].limit)
	}
	count := map[string]*int{
		"minLength": n.MinLength, "maxLength": n.MaxLength, "minItems": n.MinItems, "maxItems": n.MaxItems,
		"minProperties": n.MinProperties, "maxProperties": n.MaxProperties, "maxContains": n.MaxContains,
	}[f.keyword]
	if count != nil {
		return reason + " " + strconv.Itoa(*count)
	}
	return reason
}

// findMissing returns the first of the sorted names that an object lacks.
func (d *document) findMissing(v int, names []string) string {
	present := make([]bool, min(len(names), d.length(v)+1))
	for _, member := range d.members(v) {
		if i, found := slices.BinarySearch(names[:len(present)], d.unquote(member-1)); found {
			present[i] = true
		}
	}
	return names[slices.Index(present, false)]
}

// describeUnchecked says why a verdict is unsure.
func describeUnchecked(f fault) string {
	switch {
	case f.pattern == nil:
		return "$dynamicRef and $recursiveRef are not supported"
	case f.pattern.isRunnable():
		return fmt.Sprintf("the pattern %q takes too long or too much memory", clip(f.pattern.text))
	}
	return fmt.Sprintf("the syntax of the pattern %q is not supported", clip(f.pattern.text))
}

func joinValues(values map[string]any) string { return clip(strings.Join(sortedKeys(values), ", ")) }
