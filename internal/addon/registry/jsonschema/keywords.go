package jsonschema

import (
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
)

// side is the direction in which a bound gets tighter.
type side int

const (
	lower side = 1
	upper side = -1
)

// bound limits numbers on one side, unless its value is nil.
type bound struct {
	value     *big.Rat
	exclusive bool
}

func (b bound) String() string {
	if b.exclusive {
		return decimal(b.value) + " (exclusive)"
	}
	return decimal(b.value)
}

func (b bound) implies(other bound, at side) bool {
	if b.value == nil || other.value == nil {
		return other.value == nil
	}
	order := b.value.Cmp(other.value) * int(at)
	return order > 0 || order == 0 && (b.exclusive || !other.exclusive)
}

// bound returns the set's tightest bound on one side.
func (s set) bound(at side) (tightest bound) {
	for _, n := range s.nodes {
		own := [2]bound{{n.Minimum, false}, {n.ExclusiveMinimum, true}}
		if at == upper {
			own = [2]bound{{n.Maximum, false}, {n.ExclusiveMaximum, true}}
		}
		for _, b := range own {
			if !tightest.implies(b, at) {
				tightest = b
			}
		}
	}
	if tightest.value == nil || s.kinds&fraction != 0 {
		return tightest
	}
	whole := bound{value: new(big.Rat).SetInt(new(big.Int).Quo(tightest.value.Num(), tightest.value.Denom()))}
	if !whole.implies(tightest, at) {
		whole.value.Add(whole.value, big.NewRat(int64(at), 1))
	}
	return whole
}

func (s set) hasCrossedBounds() bool {
	high := s.bound(upper)
	return high.value != nil && s.bound(lower).implies(bound{high.value, !high.exclusive}, lower)
}

func tightened(keyword string, reader any) reasons {
	return refuse("LIMIT_TIGHTENED", "the reader's %s of %v is stricter than the writer's", keyword, reader)
}

func (c *comparison) checkNumber(w set, r *node) (out reasons) {
	reader := set{kinds: number, nodes: []*node{r}}
	if b := reader.bound(lower); !w.bound(lower).implies(b, lower) {
		out.add(tightened("minimum", b))
	}
	if b := reader.bound(upper); !w.bound(upper).implies(b, upper) {
		out.add(tightened("maximum", b))
	}
	if r.MultipleOf == nil {
		return out
	}
	isMultiple := func(step *big.Rat) bool {
		return step != nil && c.spend(16) && new(big.Rat).Quo(step, r.MultipleOf).IsInt()
	}
	allIntegers := w.kinds&fraction == 0 && isMultiple(big.NewRat(1, 1))
	if !allIntegers && !c.has(w, func(n *node) bool { return isMultiple(n.MultipleOf) }) {
		out.add(tightened("multipleOf", decimal(r.MultipleOf)))
	}
	return out
}

// A counter returns the range of sizes that a node allows.
type counter func(*node) (least, most int)

func countCharacters(n *node) (least, most int) {
	return countOr(n.MinLength, 0), countOr(n.MaxLength, math.MaxInt)
}

func countItems(n *node) (least, most int) {
	return countOr(n.MinItems, 0), countOr(n.MaxItems, math.MaxInt)
}

func countProperties(n *node) (least, most int) {
	return countOr(n.MinProperties, 0), countOr(n.MaxProperties, math.MaxInt)
}

func (s set) sizes(count counter) (least, most int) {
	most = math.MaxInt
	for _, n := range s.nodes {
		low, high := count(n)
		least, most = max(least, low), min(most, high)
	}
	return least, most
}

func checkSizes(w set, r *node, noun string, count counter) (out reasons) {
	least, most := w.sizes(count)
	low, high := count(r)
	if least < low {
		out.add(tightened("min"+noun, low))
	}
	if most > high {
		out.add(tightened("max"+noun, high))
	}
	return out
}

func (c *comparison) checkString(w set, r *node) reasons {
	out := checkSizes(w, r, "Length", countCharacters)
	if r.Pattern != nil && !c.has(w, func(n *node) bool { return n.Pattern != nil && n.Pattern.String() == r.Pattern.String() }) {
		out.add(refuse("PATTERN_CHANGED", "the writer lacks the reader's pattern %s", clip(r.Pattern.String())))
	}
	if r.Format != nil && !c.has(w, func(n *node) bool { return n.format() == r.format() }) {
		out.add(refuse("FORMAT_CHANGED", "the reader enforces the format %s, and the writer does not", r.format()))
	}
	return out
}

func (c *comparison) checkArray(w set, r *node) reasons {
	out := checkSizes(w, r, "Items", countItems)
	_, most := w.sizes(countItems)
	if r.unique && most > 1 && !c.has(w, func(n *node) bool { return n.unique }) {
		out.add(refuse("UNIQUE_ITEMS_ADDED", "the reader requires unique items, and the writer does not"))
	}
	tuple := len(r.prefix)
	for _, n := range w.nodes {
		tuple = max(tuple, len(n.prefix))
	}
	for i := 0; i <= tuple && i < most && c.spend(1); i++ {
		path := "[]"
		if i < tuple {
			path = "[" + strconv.Itoa(i) + "]"
		}
		out.add(c.checkChild(path, c.collect(w, func(n *node) *node { return n.item(i) }), r.item(i)))
	}
	if r.contains != nil && !c.has(w, func(n *node) bool { return c.impliesContains(n, r) }) {
		out.add(undecided(`"contains"`))
	}
	if r.unevaluatedItems != nil && r.rest == nil {
		out.add(undecided("unevaluatedItems"))
	}
	return out
}

func (c *comparison) impliesContains(w, r *node) bool {
	if w.contains == nil || countOr(w.MinContains, 1) < countOr(r.MinContains, 1) {
		return false
	}
	if r.MaxContains != nil {
		return countOr(w.MaxContains, math.MaxInt) <= *r.MaxContains && c.same(w.contains, r.contains)
	}
	return len(c.checkChild("", []*node{w.contains}, r.contains)) == 0
}

func (c *comparison) checkObject(w set, r *node) reasons {
	out := checkSizes(w, r, "Properties", countProperties)
	for _, name := range r.Required {
		if c.spend(2) && !c.requires(w, name) && !c.fillsIn(r, name) {
			out.addAt("."+clip(name), refuse("REQUIRED_PROPERTY_ADDED", "the reader requires the property, and the writer does not"))
		}
	}
	if !c.spend(len(r.properties) + len(r.patterns)) {
		return out
	}
	declared := maps.Clone(r.properties)
	if r.additional != nil || len(r.patterns) > 0 {
		for _, n := range w.nodes {
			if c.spend(len(n.properties)) {
				maps.Copy(declared, n.properties)
			}
		}
	}
	for _, name := range sortedKeys(declared) {
		out.addAt("."+clip(name), c.checkProperty(w, r, name))
	}
	for _, p := range r.patterns {
		out.addAt("./"+clip(p.text)+"/", c.checkUndeclared(w, p.value, func(n *node) []*node { return n.matching(p.text) }))
	}
	if !c.skipsAdditional(w, r) {
		cases := func(n *node) []*node { return n.notMatching(r.patterns, &c.budget) }
		out.addAt(".*", c.checkUndeclared(w, r.additional, cases))
	}
	if r.names != nil {
		names := c.narrow(anyValue.only(str), c.collect(w, func(n *node) *node { return n.names })...)
		out.addAt(".(propertyNames)", c.check(names, r.names))
	}
	for _, d := range r.dependencies {
		out.add(c.checkDependency(w, d))
	}
	if r.unevaluated != nil && !r.restated && c.rules != lenient {
		out.add(undecided("unevaluatedProperties"))
	}
	return out
}

// fillsIn reports whether the reader has a valid default for a property.
func (c *comparison) fillsIn(r *node, name string) bool {
	property := r.properties[name]
	return c.rules != exact && c.has(c.narrow(anyValue, property), func(n *node) bool {
		return n.Default != nil && c.accepts(property, *n.Default)
	})
}

// skipsAdditional reports whether properties that neither side declares need no check. Those of two maps always do.
func (c *comparison) skipsAdditional(w set, r *node) bool {
	isMap := func(n *node) bool { return n.additional != nil && n.additional.Bool == nil }
	return c.rules == lenient && (!isMap(r) || len(w.choices) == 0 && !c.has(w, isMap))
}

func (c *comparison) checkProperty(w set, r *node, name string) (out reasons) {
	writers := c.property(w, name)
	certain, possible := c.matchProperty(r, name)
	for _, reader := range append(certain, possible...) {
		out.add(c.checkChild("", writers, reader))
	}
	if len(out) == 0 {
		return nil
	}
	open := !slices.ContainsFunc(writers, func(n *node) bool { return n.Bool == nil })
	if open && !c.has(w, func(n *node) bool { return n.properties[name] != nil }) {
		if c.rules == lenient && len(w.choices) == 0 { // otherwise one of the writer's alternatives may declare it
			return nil
		}
		return refuse("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", "only the reader declares the property, and the writer allows any value in it, "+
			`because its object lacks "additionalProperties": false; the compatibilityPolicy LENIENT allows this`)
	}
	if len(certain) == 1 && certain[0] != nil && certain[0] == r.additional && r.additional.kinds == 0 {
		if c.rules == lenient {
			return nil
		}
		return refuse("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL", "only the writer declares the property, and the reader allows no additional properties")
	}
	return out
}

// checkUndeclared checks a class of properties that neither side names. Each of them satisfies at least one of the
// subschemas that cases returns, so one node whose cases all pass is a proof.
func (c *comparison) checkUndeclared(w set, r *node, cases func(*node) []*node) reasons {
	closest := c.checkChild("", nil, r)
	for _, n := range w.nodes {
		if len(closest) == 0 || !c.spend(1+len(n.patterns)) {
			break
		}
		if n.additional != nil || len(n.patterns) > 0 {
			closest = nil
			for _, writer := range cases(n) {
				closest.add(c.checkChild("", []*node{writer}, r))
			}
		}
	}
	return closest
}

// matching returns the cases for undeclared properties that match a pattern.
func (n *node) matching(text string) []*node {
	cases := []*node{n.additional}
	for _, p := range n.patterns {
		if p.text == text {
			return []*node{p.value}
		}
		cases = append(cases, p.value)
	}
	return cases
}

// notMatching returns the cases for undeclared properties that match none of the patterns.
func (n *node) notMatching(patterns []patternProperty, steps *budget) []*node {
	cases := []*node{n.additional}
	for _, p := range n.patterns {
		if steps.spend(len(patterns)) && !slices.ContainsFunc(patterns, func(q patternProperty) bool { return q.text == p.text }) {
			cases = append(cases, p.value)
		}
	}
	return cases
}

func (c *comparison) checkDependency(w set, r dependency) (out reasons) {
	if !c.spend(1+len(r.required)) || c.narrow(anyValue, c.property(w, r.name)...).kinds == 0 {
		return nil
	}
	present := map[string]bool{r.name: true}
	for _, n := range w.nodes {
		for _, d := range n.dependencies {
			if c.spend(nameCost(d.name)+nameCost(d.required...)) && d.name == r.name {
				w = c.narrow(w, d.schema)
				for _, name := range d.required {
					present[name] = true
				}
			}
		}
	}
	for _, name := range r.required {
		if !present[name] && !c.requires(w, name) {
			out.addAt("."+clip(name), refuse("DEPENDENCY_ADDED", "the reader requires the property if %s is present, and the writer does not", clip(r.name)))
		}
	}
	out.add(c.check(w, r.schema))
	return out
}
