package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weir/internal/addon/registry/schema"
)

// CheckNew implements schema.NewChecker. It refuses the names and defaults that Java's parser refuses by default,
// but accepts any namespace.
func (s *parsed) CheckNew(previous schema.Schema) error {
	inherited := map[string]bool{}
	if old, ok := previous.(*parsed); ok {
		for fault := range old.findFaults {
			inherited[fault.Error()] = true
		}
	}
	for fault := range s.findFaults {
		if !inherited[fault.Error()] {
			return fault
		}
	}
	return nil
}

func (s *parsed) findFaults(yield func(error) bool) {
	defaults := defaultChecker{stepsLeft: schema.MaxSteps}
	for _, t := range s.own {
		for _, word := range append([]string{t.name.short}, t.Symbols...) {
			err := checkSpelling(word)
			if err != nil && !yield(err) {
				return
			}
		}
		for _, f := range t.Fields {
			err := cmp.Or(checkSpelling(f.Name), defaults.check(f))
			if err != nil && !yield(schema.InField(schema.JoinPath(t.name.short, f.Name), err)) {
				return
			}
		}
	}
}

func checkSpelling(word string) error {
	for i, r := range word {
		if r != '_' && !unicode.IsLetter(r) && (i == 0 || !unicode.IsDigit(r)) {
			return fmt.Errorf("the name %.100q must consist of letters, digits and underscores, "+
				"and not begin with a digit", word)
		}
	}
	return nil
}

// hasUnknownSymbol reports whether the default is a string that the field's enum lacks. Java parses such a default,
// and fails only when it needs it.
func (f Field) hasUnknownSymbol() bool {
	if f.Type.Kind != Enum || !strings.HasPrefix(f.defaultJSON, `"`) {
		return false
	}
	_, known := f.Type.positions[f.defaultText]
	return !known
}

// defaultChecker has a budget, because a record's default includes the defaults of the fields that it omits.
type defaultChecker struct{ stepsLeft int }

func (c *defaultChecker) check(f Field) error {
	switch {
	case f.defaultJSON == "" || c.hasValidDefault(f, 0):
		return nil
	case c.stepsLeft < 0:
		return fmt.Errorf("%w: the defaults are too complex to check", schema.ErrLimit)
	case f.defaultJSON == "null":
		return fmt.Errorf(`the default null does not fit the type %s; use a union that contains "null"`, f.Type)
	}
	return fmt.Errorf("the default %.60s does not fit the type %s", f.defaultJSON, f.Type)
}

func (c *defaultChecker) hasValidDefault(f Field, depth int) bool {
	c.stepsLeft -= len(f.defaultJSON)
	value, err := parseJSON(f.defaultJSON, schema.MaxDepth)
	return err == nil && c.fits(f.Type, value, depth)
}

func (c *defaultChecker) fits(t *Type, n node, depth int) bool {
	c.stepsLeft--
	if !n.isObject() && !n.isArray() {
		c.stepsLeft -= len(n.raw) / 16
	}
	if c.stepsLeft < 0 || depth > schema.MaxDepth {
		return false
	}
	switch t.Kind {
	case Null:
		return n.raw == "null"
	case Boolean:
		return n.raw == "true" || n.raw == "false"
	case Int, Long:
		v, err := strconv.ParseInt(n.raw, 10, 64)
		return err == nil && (t.Kind == Long || int64(int32(v)) == v)
	case Float, Double:
		_, ok := parseFloat(n, 64)
		return ok
	case Union:
		return slices.ContainsFunc(t.Branches, func(branch *Type) bool { return c.fits(branch, n, depth) })
	case Array:
		return n.isArray() && c.itemsFit(t, n, depth+1)
	case Map:
		return n.isObject() && c.itemsFit(t, n, depth+1)
	case Record:
		return n.isObject() && c.fieldsFit(t, n, depth+1)
	default:
		return n.isString()
	}
}

func (c *defaultChecker) itemsFit(t *Type, n node, depth int) bool {
	return !slices.ContainsFunc(n.items, func(item node) bool { return !c.fits(t.Items, item, depth) })
}

func (c *defaultChecker) fieldsFit(t *Type, n node, depth int) bool {
	return !slices.ContainsFunc(t.Fields, func(f Field) bool {
		c.stepsLeft -= len(n.items) / 16
		if value := n.get(f.Name); value.exists() {
			return !c.fits(f.Type, value, depth)
		}
		return !c.hasValidDefault(f, depth)
	})
}
