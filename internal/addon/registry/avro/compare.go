package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/registry/schema"
)

const (
	maxTypeDepth = 5000 // names can nest types more deeply than their text
	storageSteps = 8    // the cost of a result that is kept, so that the steps also bound memory
)

// CheckReads applies the specification's schema resolution. Like Java's checker, it ignores logical types.
func (s *parsed) CheckReads(writer schema.Schema) []schema.Reason {
	w, ok := writer.(*parsed)
	if !ok {
		return []schema.Reason{schema.OtherFormat}
	}
	c := newComparison()
	found := c.compare(s.root, w.root)
	if c.steps > schema.MaxSteps {
		return []schema.Reason{schema.TooComplex}
	}
	return found.appendReasons(nil, s.root.name.short)
}

// conflict is one incompatibility, or a group of them. It is nil if there is none.
type conflict struct {
	kind, message string
	field         string
	causes        []*conflict
	reported      bool
}

func group(field string, causes ...*conflict) *conflict {
	if causes = slices.DeleteFunc(causes, func(c *conflict) bool { return c == nil }); len(causes) == 0 {
		return nil
	}
	return &conflict{field: field, causes: slices.Clone(causes)}
}

// appendReasons reports the conflicts of a named type only at its first use.
func (c *conflict) appendReasons(reasons []schema.Reason, path string) []schema.Reason {
	if c == nil || c.reported || len(reasons) == schema.MaxReasons {
		return reasons
	}
	c.reported, path = true, schema.JoinPath(path, c.field)
	if c.kind != "" {
		return append(reasons, schema.Reason{Kind: c.kind, Path: path, Message: c.message})
	}
	for _, cause := range c.causes {
		reasons = cause.appendReasons(reasons, path)
	}
	return reasons
}

// comparison has no valid result once its steps exceed schema.MaxSteps.
type comparison struct {
	results      map[[2]*Type]*conflict // by reader and writer
	unions       map[*Type]map[branchKey][]*Type
	steps, depth int
}

func newComparison() *comparison {
	return &comparison{results: map[[2]*Type]*conflict{}, unions: map[*Type]map[branchKey][]*Type{}}
}

func (c *comparison) fail(kind, format string, args ...any) *conflict {
	c.steps += storageSteps
	return &conflict{kind: kind, message: fmt.Sprintf(format, args...)}
}

func (c *comparison) compare(r, w *Type) *conflict {
	c.steps++
	c.depth++
	defer func() { c.depth-- }()
	if c.depth > maxTypeDepth {
		c.steps = schema.MaxSteps + 1
	}
	switch {
	case c.steps > schema.MaxSteps:
		return nil
	case w.Kind == Union:
		return c.collect(len(w.Branches), func(i int) *conflict { return c.compare(r, w.Branches[i]) })
	case r.Kind == Union:
		return c.findBranch(r, w)
	case r.Kind != w.Kind && !slices.Contains(promotions(w.Kind), r.Kind):
		return c.fail("TYPE_MISMATCH", "the reader's %s cannot read the writer's %s", r, w)
	case r.Items != nil:
		return group("[]", c.compare(r.Items, w.Items))
	case !r.Kind.isNamed():
		return nil
	}
	pair := [2]*Type{r, w}
	if _, known := c.results[pair]; !known {
		c.results[pair] = nil // as in Java, a recursive use passes, and results that rest on it are kept
		c.results[pair] = c.compareNamed(r, w)
	}
	return c.results[pair]
}

// collect groups the conflicts of n parts, and stops when it has enough.
func (c *comparison) collect(n int, check func(int) *conflict) *conflict {
	var causes []*conflict
	for i := 0; i < n && len(causes) < schema.MaxReasons && c.steps <= schema.MaxSteps; i++ {
		if found := check(i); found != nil {
			c.steps += storageSteps
			causes = append(causes, found)
		}
	}
	return group("", causes...)
}

// promotions returns the other kinds that can read a writer's.
func promotions(writer Kind) []Kind {
	switch writer {
	case Int:
		return []Kind{Long, Float, Double}
	case Long:
		return []Kind{Float, Double}
	case Float:
		return []Kind{Double}
	case String:
		return []Kind{Bytes}
	case Bytes:
		return []Kind{String}
	default:
		return nil
	}
}

func (c *comparison) compareNamed(r, w *Type) *conflict {
	c.steps += storageSteps + len(r.aliases) + len(w.Symbols)
	switch {
	case r.name.short != w.name.short && !slices.Contains(r.aliases, w.name):
		return c.fail("NAME_MISMATCH", "the reader's %s has no alias for the writer's %s", r, w)
	case r.Size != w.Size:
		return c.fail("FIXED_SIZE_MISMATCH", "%s has %d bytes for the reader and %d for the writer", r, r.Size, w.Size)
	case r.Kind == Enum && !r.hasDefaultSymbol:
		var missing []string
		for _, symbol := range w.Symbols {
			if _, ok := r.positions[symbol]; !ok && len(missing) < schema.MaxReasons {
				missing = append(missing, symbol)
			}
		}
		if len(missing) > 0 {
			return c.fail("MISSING_ENUM_SYMBOLS", "the reader's %s has no default and lacks the writer's %.200s", r, strings.Join(missing, ", "))
		}
	}
	return c.collect(len(r.Fields), func(i int) *conflict { return group(r.Fields[i].Name, c.compareField(r.Fields[i], w)) })
}

func (c *comparison) compareField(f Field, w *Type) *conflict {
	c.steps += 1 + len(f.aliases)
	position, found := w.positions[f.Name]
	for _, alias := range f.aliases {
		if i, ok := w.positions[alias]; ok && found {
			return c.fail("AMBIGUOUS_ALIAS", "the reader's field matches the writer's %.100s, and again by its alias %.100s", w.Fields[position].Name, alias)
		} else if ok {
			position, found = i, true
		}
	}
	switch {
	case found:
		return c.compare(f.Type, w.Fields[position].Type)
	case f.defaultJSON == "":
		return c.fail("READER_FIELD_MISSING_DEFAULT_VALUE", "the reader's field has no default, and the writer lacks it")
	case f.hasUnknownSymbol():
		return c.fail("READER_FIELD_MISSING_DEFAULT_VALUE",
			"the default of the reader's field is not a symbol of %s, and the writer lacks the field", f.Type)
	}
	return nil
}

// branchKey selects the branches of a union that may read a type.
type branchKey struct {
	identity
	anyNamespace bool
}

// branchKeys returns the full name first, so that an unchanged branch is found at once among many of the same short name.
func (t *Type) branchKeys() []branchKey {
	if !t.Kind.isNamed() {
		return []branchKey{{t.identity(), false}}
	}
	return []branchKey{{t.identity(), false}, {identity{t.Kind, name{short: t.name.short}}, true}}
}

func (c *comparison) indexBranches(union *Type) map[branchKey][]*Type {
	if index, ok := c.unions[union]; ok {
		return index
	}
	index := map[branchKey][]*Type{}
	for _, branch := range union.Branches {
		keys := branch.branchKeys()
		for _, alias := range branch.aliases {
			keys = append(keys, branchKey{identity{branch.Kind, alias}, false})
		}
		for _, key := range keys {
			index[key] = append(index[key], branch)
		}
		c.steps += 2 * len(keys)
	}
	if len(index) > 4 { // the common nullable types are not worth the memory
		c.unions[union] = index
	}
	return index
}

// findBranch returns nil if a branch reads w, and otherwise the conflict of the closest branch, which names the field at fault.
func (c *comparison) findBranch(union, w *Type) *conflict {
	index, keys := c.indexBranches(union), w.branchKeys()
	for _, kind := range promotions(w.Kind) {
		keys = append(keys, branchKey{identity{kind: kind}, false})
	}
	var closest *conflict
	for _, key := range keys {
		for _, branch := range index[key] {
			found := c.compare(branch, w)
			if found == nil {
				return nil
			}
			closest = cmp.Or(closest, found)
		}
	}
	if closest == nil {
		return c.fail("MISSING_UNION_BRANCH", "the reader's union has no branch for the writer's %s", w)
	}
	return closest
}
