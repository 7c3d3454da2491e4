package jsonschema

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/addon/registry/schema"
)

// node is a compiled subschema, with one spelling for what the drafts spell differently. A nil node accepts every value.
type node struct {
	*lib.Schema

	kinds  kinds
	values map[string]any // of enum and const, by canonical text; nil without them
	unique bool
	bounds []threshold

	listedValues string // the first of values, for errors

	all, anyOf, oneOf               []*node // all includes $ref
	not, condition, then, otherwise *node
	dependencies                    []dependency

	properties                     map[string]*node
	patterns                       []patternProperty
	additional, names, unevaluated *node
	derived                        bool // the node restates its parent's unevaluatedProperties, and cannot validate
	restated                       bool // all has such a node, or needs none

	prefix                           []*node
	rest, contains, unevaluatedItems *node

	// Two nodes mean the same if their digests are equal and their children mean the same.
	digest   [sha256.Size]byte
	children []*node
}

type patternProperty struct {
	*pattern
	value *node
}

// dependency is what an object must satisfy if it has the named property.
type dependency struct {
	name     string
	required []string
	schema   *node
}

// isDynamic reports whether the node's meaning depends on the path by which validation reaches it.
func (n *node) isDynamic() bool { return n.DynamicRef != nil || n.RecursiveRef != nil }

// inPlace returns the subschemas that apply to the node's own value.
func (n *node) inPlace() []*node {
	out := slices.Concat(n.all, n.anyOf, n.oneOf)
	for _, d := range n.dependencies {
		out = appendNodes(out, d.schema)
	}
	return appendNodes(out, n.not, n.condition, n.then, n.otherwise)
}

func appendNodes(list []*node, nodes ...*node) []*node {
	for _, n := range nodes {
		if n != nil {
			list = append(list, n)
		}
	}
	return list
}

func (n *node) item(index int) *node {
	if index < len(n.prefix) {
		return n.prefix[index]
	}
	return n.rest
}

func (n *node) format() string {
	if n.Format == nil {
		return ""
	}
	return n.Format.Name
}

type builder struct {
	budget
	nodes    map[*lib.Schema]*node
	order    []*node
	patterns []*pattern
}

// graph is the subschemas of a schema.
type graph struct {
	root      *node
	allowance allowance
	doubtful  []fault // the dynamic references, and the patterns that Go cannot run
}

func buildGraph(compiled *lib.Schema) (g graph, _ error) {
	b := builder{budget: schema.MaxSteps, nodes: map[*lib.Schema]*node{}}
	g.root = b.convert(compiled)
	known := map[string]*pattern{}
	for _, p := range b.patterns {
		if first := known[p.text]; first != nil {
			*p = *first
		} else if err := p.compile(&b.budget); err != nil {
			return g, err
		} else if p.compiled == nil {
			g.doubtful = append(g.doubtful, fault{pattern: p})
		}
		known[p.text] = p
	}
	finished := map[*node]bool{}
	for _, n := range b.order {
		if err := checkLoops(n, finished); err != nil {
			return g, err
		}
		b.restateUnevaluated(n)
		g.allowance.add(n)
		if n.isDynamic() {
			g.doubtful = append(g.doubtful, fault{node: n})
		}
	}
	if b.budget < 0 {
		return g, errTooLarge
	}
	return g, nil
}

// checkLoops refuses a schema that applies itself to the same value again. The specification gives it no meaning.
func checkLoops(n *node, finished map[*node]bool) error {
	if done, seen := finished[n]; done {
		return nil
	} else if seen {
		_, pointer, _ := strings.Cut(n.Location, "#")
		return fmt.Errorf("#%s refers to itself in an endless loop", clip(pointer))
	}
	finished[n] = false
	for _, next := range n.inPlace() {
		if err := checkLoops(next, finished); err != nil {
			return err
		}
	}
	finished[n] = true
	return nil
}

// convert takes a subschema as the library stores it: a *lib.Schema, a bool or nil.
func (b *builder) convert(subschema any) *node {
	s, _ := subschema.(*lib.Schema)
	if allowed, ok := subschema.(bool); ok {
		s = &lib.Schema{Bool: &allowed}
	}
	if s == nil || b.nodes[s] != nil {
		return b.nodes[s]
	}
	if s.Ref != nil && s.DraftVersion < 2019 {
		// These drafts ignore the keywords beside $ref, but the library keeps a few.
		s.Const, s.Contains, s.PropertyNames, s.If, s.Then, s.Else = nil, nil, nil, nil, nil, nil
	}
	n := &node{Schema: s}
	b.nodes[s], b.order = n, append(b.order, n)
	n.takeValues()
	n.bounds = n.listBounds()
	if p, ok := s.Pattern.(*pattern); ok {
		b.patterns = append(b.patterns, p)
	}
	n.all = appendNodes(b.convertAll(s.AllOf), b.convert(s.Ref))
	n.anyOf, n.oneOf, n.not = b.convertAll(s.AnyOf), b.convertAll(s.OneOf), b.convert(s.Not)
	n.condition, n.then, n.otherwise = b.convert(s.If), b.convert(s.Then), b.convert(s.Else)
	if tuple, ok := s.Items.([]*lib.Schema); ok {
		n.prefix, n.rest = b.convertAll(tuple), b.convert(s.AdditionalItems)
	} else {
		n.prefix, n.rest = b.convertAll(s.PrefixItems), cmp.Or(b.convert(s.Items), b.convert(s.Items2020))
	}
	n.contains, n.unevaluatedItems = b.convert(s.Contains), b.convert(s.UnevaluatedItems)
	b.convertObject(n)
	n.computeDigest()
	return n
}

func (b *builder) convertAll(list []*lib.Schema) []*node {
	out := make([]*node, len(list))
	for i, s := range list {
		out[i] = b.convert(s)
	}
	return out
}

func (b *builder) convertObject(n *node) {
	n.properties = make(map[string]*node, len(n.Properties))
	for _, name := range sortedKeys(n.Properties) {
		n.properties[name] = b.convert(n.Properties[name])
	}
	for key, s := range n.PatternProperties {
		p := key.(*pattern)
		b.patterns = append(b.patterns, p)
		n.patterns = append(n.patterns, patternProperty{p, b.convert(s)})
	}
	slices.SortFunc(n.patterns, func(x, y patternProperty) int { return cmp.Compare(x.text, y.text) })
	slices.Sort(n.Required)
	n.Required = slices.Compact(n.Required)
	n.additional, n.names, n.unevaluated = b.convert(n.AdditionalProperties), b.convert(n.PropertyNames), b.convert(n.UnevaluatedProperties)
	for _, name := range sortedKeys(n.Dependencies) {
		required, _ := n.Dependencies[name].([]string)
		n.dependencies = append(n.dependencies, dependency{name, required, b.convert(n.Dependencies[name])})
	}
	for _, name := range sortedKeys(n.DependentRequired) {
		n.dependencies = append(n.dependencies, dependency{name, n.DependentRequired[name], nil})
	}
	for _, name := range sortedKeys(n.DependentSchemas) {
		n.dependencies = append(n.dependencies, dependency{name, nil, b.convert(n.DependentSchemas[name])})
	}
}

// takeValues sets kinds, and the keywords that compare values.
func (n *node) takeValues() {
	if n.Types != nil {
		for _, name := range n.Types.ToStrings() {
			n.kinds |= 1 << slices.Index(kindNames, name)
		}
		if n.kinds&fraction != 0 {
			n.kinds |= integer
		}
	} else if n.Bool == nil || *n.Bool {
		n.kinds = allKinds
	}
	var listed []any
	if n.Enum != nil {
		listed = n.Enum.Values
	} else if n.Const != nil {
		listed = []any{*n.Const}
	}
	if n.Enum != nil || n.Const != nil {
		var only string
		if n.Const != nil {
			only = canonical(*n.Const)
		}
		var present kinds
		n.values = map[string]any{}
		for _, v := range listed {
			if key := canonical(v); only == "" || key == only {
				n.values[key] = v
				present |= kindOf(v)
			}
		}
		n.kinds &= present
		n.listedValues = joinValues(n.values)
	}
	n.unique = n.UniqueItems
}

func (n *node) computeDigest() {
	text := fmt.Appendf(nil, "%d %t %q %q %q", n.kinds, n.unique, sortedKeys(n.values), n.Required, n.format())
	for _, count := range []*int{n.MinLength, n.MaxLength, n.MinItems, n.MaxItems, n.MinProperties, n.MaxProperties, n.MinContains, n.MaxContains} {
		text = fmt.Append(text, " ", countOr(count, -1))
	}
	text = fmt.Appendln(text, "", decimal(n.Minimum), decimal(n.ExclusiveMinimum), decimal(n.Maximum), decimal(n.ExclusiveMaximum), decimal(n.MultipleOf))
	// Only since 2020 does contains affect unevaluatedItems.
	text = fmt.Appendln(text, n.contains != nil && n.DraftVersion >= 2020, len(n.all), len(n.anyOf), len(n.oneOf), len(n.prefix))
	if n.Pattern != nil {
		text = fmt.Appendf(text, "pattern %q", n.Pattern)
	}
	n.children = slices.Concat(n.all, n.anyOf, n.oneOf, n.prefix,
		[]*node{n.not, n.condition, n.then, n.otherwise, n.additional, n.names, n.unevaluated, n.rest, n.contains, n.unevaluatedItems})
	for _, name := range sortedKeys(n.properties) {
		text, n.children = fmt.Appendf(text, "property %q", name), append(n.children, n.properties[name])
	}
	for _, p := range n.patterns {
		text, n.children = fmt.Appendf(text, "matching %q", p.text), append(n.children, p.value)
	}
	for _, d := range n.dependencies {
		text, n.children = fmt.Appendf(text, "dependency %q %q", d.name, d.required), append(n.children, d.schema)
	}
	n.digest = sha256.Sum256(text)
}

func countOr(count *int, absent int) int {
	if count == nil {
		return absent
	}
	return *count
}

// restateUnevaluated expresses unevaluatedProperties as additionalProperties, if the same names are evaluated in every value.
func (b *builder) restateUnevaluated(n *node) {
	if n.unevaluated == nil {
		return
	}
	closed := &node{Schema: &lib.Schema{}, derived: true, kinds: allKinds, properties: map[string]*node{}, additional: n.unevaluated}
	for _, part := range b.narrow(anyValue, n).nodes {
		if part.additional != nil || part != n && part.unevaluated != nil {
			n.restated = true
			return
		}
		if !b.spend(4*len(part.children)) || part.isDynamic() || len(part.inPlace()) > len(part.all) {
			return
		}
		for name := range part.properties {
			closed.properties[name] = nil
		}
		for _, p := range part.patterns {
			closed.patterns = append(closed.patterns, patternProperty{p.pattern, nil})
		}
	}
	n.all, n.restated = append(n.all, closed), true
}
