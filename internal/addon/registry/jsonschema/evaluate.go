package jsonschema

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/zeebo/xxh3"

	"weir/internal/addon/registry/schema"
)

// verdict is ordered, so that min is "and" and max is "or".
type verdict uint8

const (
	invalid verdict = iota
	unsure          // it depends on a keyword that is not checked
	valid
)

func (v verdict) negate() verdict { return valid - v }

// maxNesting bounds the stack. Each level of a value may pass through several subschemas.
const maxNesting = 10 * schema.MaxDepth

// evaluator applies subschemas to the values of one document. It stops at the first fault, or when its steps are spent.
type evaluator struct {
	*budget
	document
	checksFormats bool
	// matcher is nil for the values in schemas. Their matches count as steps, so that comparisons always agree.
	matcher *matcher

	nesting   int
	marks     int   // the length of all evaluated lists in use
	fault     fault // of the last invalid verdict
	unchecked fault // of the last unsure verdict, unless a format caused it
	scratch   []byte
}

// evaluated says for each member of an array or an object whether a subschema has applied to it. It is nil unless
// unevaluatedItems or unevaluatedProperties will ask.
type evaluated []verdict

func (seen evaluated) mark(position int, v verdict) {
	if seen != nil {
		seen[position] = max(seen[position], v)
	}
}

// pay takes steps from the budget, and lets the pacer count them.
func (e *evaluator) pay(steps int) {
	e.pacer.Spend(steps)
	e.spend(steps)
}

func (e *evaluator) isSpent() bool { return *e.budget < 0 }

func (e *evaluator) refuse(keyword string, n *node, v int) verdict {
	e.fault = fault{keyword: keyword, node: n, value: v}
	return invalid
}

func (e *evaluator) skip(keyword string, n *node, v int) verdict {
	e.unchecked = fault{keyword: keyword, node: n, value: v}
	return unsure
}

// require blames the keyword if the verdict is invalid.
func (e *evaluator) require(result verdict, keyword string, n *node, v int) verdict {
	if result == invalid {
		return e.refuse(keyword, n, v)
	}
	return result
}

func (e *evaluator) check(n *node, v int, seen evaluated) verdict {
	e.pay(1)
	if e.nesting > maxNesting {
		*e.budget = -1
	}
	switch {
	case e.isSpent():
		return invalid
	case n == nil || n.derived:
		return valid
	}
	e.nesting++
	var result verdict
	if rest := n.restOf(e.kind(v)); rest != nil {
		result = e.checkWithRest(n, rest, v, seen)
	} else {
		result = e.checkKeywords(n, v, seen)
	}
	e.nesting--
	return result
}

// restOf returns the subschema for the members that no other has evaluated.
func (n *node) restOf(k kinds) *node {
	switch k {
	case object:
		return n.unevaluated
	case array:
		return n.unevaluatedItems
	}
	return nil
}

func (e *evaluator) checkWithRest(n, rest *node, v int, outer evaluated) verdict {
	seen := e.takeMarks(e.length(v))
	defer e.dropMarks(seen)
	e.pay(2 + len(seen))
	result := e.checkKeywords(n, v, seen)
	for i, member := range e.members(v) {
		if result != invalid && seen[i] != valid {
			result = min(result, max(seen[i], e.checkMember(rest, member)))
		}
		outer.mark(i, valid)
	}
	return result
}

func (e *evaluator) checkMember(n *node, member int) verdict {
	result := e.check(n, member, nil)
	if result == invalid {
		e.fault.depth++
	}
	return result
}

func (e *evaluator) checkKeywords(n *node, v int, seen evaluated) verdict {
	kind := e.kind(v)
	if n.values != nil && !e.isListed(n, v) {
		return e.refuse("enum", n, v)
	}
	if n.kinds&kind == 0 || n.kinds&kind != kind && n.kinds&e.kindOfNumber(e.scalar(v)) == 0 {
		return e.refuse("type", n, v)
	}
	result := valid
	switch kind {
	case object:
		result = e.checkObject(n, v, seen)
	case array:
		result = e.checkArray(n, v, seen)
	case str:
		result = e.checkString(n, v)
	case number:
		result = e.checkNumber(n, v)
	}
	for i := 0; i < len(n.all) && result != invalid; i++ {
		result = min(result, e.check(n.all[i], v, seen))
	}
	if result != invalid && len(n.anyOf) > 0 {
		result = min(result, e.checkChoice(n, choice{n.anyOf, false}, v, seen))
	}
	if result != invalid && len(n.oneOf) > 0 {
		result = min(result, e.checkChoice(n, choice{n.oneOf, true}, v, seen))
	}
	if result != invalid && n.not != nil {
		result = min(result, e.require(e.check(n.not, v, nil).negate(), "not", n, v))
	}
	if result != invalid && n.condition != nil {
		result = min(result, e.checkCondition(n, v, seen))
	}
	if result != invalid && n.isDynamic() {
		e.pay(len(seen))
		for i := range seen {
			seen.mark(i, unsure)
		}
		result = e.skip("$dynamicRef", n, v)
	}
	return result
}

func (e *evaluator) isListed(n *node, v int) bool {
	e.scratch = e.appendCanonical(e.scratch[:0], v, e.budget)
	_, listed := n.values[string(e.scratch)]
	return listed
}

// try checks a subschema that may fail, or may not apply. Its members count as evaluated only if it does neither.
func (e *evaluator) try(n *node, v int, seen evaluated, applies verdict) verdict {
	if seen == nil || e.isSpent() {
		return e.check(n, v, nil)
	}
	e.pay(2 + len(seen)/4)
	own := e.takeMarks(len(seen))
	defer e.dropMarks(own)
	result := e.check(n, v, own)
	for i := range own {
		seen.mark(i, min(own[i], result, applies))
	}
	return result
}

func (e *evaluator) checkChoice(n *node, c choice, v int, seen evaluated) verdict {
	var counts [valid + 1]int
	closest := fault{keyword: "anyOf", node: n, value: v}
	closestDepth := -1
	for _, branch := range c.branches {
		result := e.try(branch, v, seen, valid)
		counts[result]++
		switch {
		case e.isSpent():
			return invalid
		case result == valid && !c.exclusive && seen == nil:
			return valid
		case counts[valid] > 1 && c.exclusive:
			return e.refuse("oneOf", n, v)
		case result == invalid && e.fault.depth > closestDepth && (e.fault.depth > 0 || e.fault.keyword != "type"):
			closest, closestDepth = e.fault, e.fault.depth
		}
	}
	switch {
	case counts[valid] > 0 && (counts[unsure] == 0 || !c.exclusive):
		return valid
	case counts[unsure] > 0:
		return unsure
	}
	e.fault = closest
	return invalid
}

func (e *evaluator) checkCondition(n *node, v int, seen evaluated) verdict {
	switch e.try(n.condition, v, seen, valid) {
	case valid:
		return e.check(n.then, v, seen)
	case invalid:
		return e.check(n.otherwise, v, seen)
	}
	return min(unsure, max(e.try(n.then, v, seen, unsure), e.try(n.otherwise, v, seen, unsure)))
}

func (e *evaluator) checkNumber(n *node, v int) verdict {
	text := e.scalar(v)
	for _, b := range n.bounds {
		if sign := e.compareNumber(text, b); sign == -b.sign || sign == 0 && b.exclusive {
			return e.refuse(b.keyword, n, v)
		}
	}
	if n.MultipleOf != nil && !e.isMultiple(text, n.MultipleOf) {
		return e.refuse("multipleOf", n, v)
	}
	return valid
}

func (e *evaluator) checkString(n *node, v int) verdict {
	if n.MinLength == nil && n.MaxLength == nil && n.Pattern == nil && n.Format == nil {
		return valid
	}
	text := e.readString(v)
	switch length := utf8.RuneCountInString(text); {
	case length < countOr(n.MinLength, length):
		return e.refuse("minLength", n, v)
	case length > countOr(n.MaxLength, length):
		return e.refuse("maxLength", n, v)
	}
	result := valid
	if p, ok := n.Pattern.(*pattern); ok {
		result = e.require(e.match(p, text, n, v), "pattern", n, v)
	}
	switch {
	case result == invalid || n.Format == nil:
	case !e.checksFormats:
		return unsure
	case n.Format.Validate(text) != nil:
		return e.refuse("format", n, v)
	}
	return result
}

func (e *evaluator) readString(v int) string {
	e.pay(len(e.scalar(v)) / 8)
	return e.unquote(v)
}

func (e *evaluator) match(p *pattern, text string, n *node, v int) verdict {
	result := unsure
	switch {
	case e.matcher != nil:
		result = e.matcher.match(p, text)
	case p.compiled != nil:
		e.pay(patternWeight * p.cost(text))
		result = judgeMatch(!e.isSpent() && p.MatchString(text))
	}
	if result == unsure {
		e.unchecked = fault{keyword: "pattern", node: n, value: v, pattern: p}
	}
	return result
}

func (e *evaluator) checkArray(n *node, v int, seen evaluated) verdict {
	length := e.length(v)
	e.pay(length / 4)
	switch {
	case length < countOr(n.MinItems, length):
		return e.refuse("minItems", n, v)
	case length > countOr(n.MaxItems, length):
		return e.refuse("maxItems", n, v)
	case n.unique && !e.areDistinct(v, length):
		return e.refuse("uniqueItems", n, v)
	}
	result := valid
	for i, item := range e.members(v) {
		if n.item(i) == nil {
			break
		}
		result = min(result, e.checkMember(n.item(i), item))
		if result == invalid {
			return invalid
		}
		seen.mark(i, valid)
	}
	if n.contains != nil {
		return min(result, e.checkContains(n, v, seen))
	}
	return result
}

// areDistinct compares hashes of 128 bits. A collision would have to be crafted, and refuses only its sender's record.
func (e *evaluator) areDistinct(v, length int) bool {
	e.pay(12 * length)
	if e.isSpent() {
		return false
	}
	hashes := make([]xxh3.Uint128, length)
	for i, item := range e.members(v) {
		e.scratch = e.appendCanonical(e.scratch[:0], item, e.budget)
		hashes[i] = xxh3.Hash128(e.scratch)
	}
	slices.SortFunc(hashes, func(x, y xxh3.Uint128) int {
		e.pacer.Spend(1)
		return cmp.Or(cmp.Compare(x.Hi, y.Hi), cmp.Compare(x.Lo, y.Lo))
	})
	return len(slices.Compact(hashes)) == length
}

func (e *evaluator) checkContains(n *node, v int, seen evaluated) verdict {
	var counts [valid + 1]int
	for i, item := range e.members(v) {
		result := e.check(n.contains, item, nil)
		counts[result]++
		if n.DraftVersion >= 2020 {
			seen.mark(i, result)
		}
	}
	fewest, most := counts[valid], counts[valid]+counts[unsure]
	lower, upper := countOr(n.MinContains, 1), countOr(n.MaxContains, most)
	switch {
	case most < lower:
		return e.refuse("contains", n, v)
	case fewest > upper:
		return e.refuse("maxContains", n, v)
	case fewest < lower || most > upper:
		return unsure
	}
	return valid
}

func (e *evaluator) checkObject(n *node, v int, seen evaluated) verdict {
	length, required := 0, 0
	for _, member := range e.members(v) {
		length++
		if len(n.Required) > 0 {
			if _, found := slices.BinarySearch(n.Required, e.readString(member-1)); found {
				required++
			}
		}
	}
	e.pay(length)
	switch {
	case required < len(n.Required):
		return e.refuse("required", n, v)
	case length < countOr(n.MinProperties, length):
		return e.refuse("minProperties", n, v)
	case length > countOr(n.MaxProperties, length):
		return e.refuse("maxProperties", n, v)
	}
	result := valid
	// Scalars come first. One of them usually tells the branches of a choice apart, and else each branch would descend.
	for _, scalars := range [...]bool{true, false} {
		for i, member := range e.members(v) {
			if e.isScalar(member) != scalars {
				continue
			}
			own, applied := e.checkProperty(n, member)
			result = min(result, own)
			if result == invalid {
				return invalid
			}
			seen.mark(i, applied)
		}
	}
	for i := 0; i < len(n.dependencies) && result != invalid; i++ {
		result = min(result, e.checkDependency(n, n.dependencies[i], v, seen))
	}
	return result
}

// checkProperty also returns whether a subschema has applied to the value.
func (e *evaluator) checkProperty(n *node, member int) (result, applied verdict) {
	name := e.readString(member - 1)
	result = valid
	if n.names != nil {
		result = e.require(e.check(n.names, member-1, nil), "propertyNames", n, member)
	}
	if declared, ok := n.properties[name]; ok && result != invalid {
		e.tokens[member-1].declared = true
		result, applied = min(result, e.checkMember(declared, member)), valid
	}
	for i := 0; i < len(n.patterns) && result != invalid && !e.isSpent(); i++ {
		matches := e.match(n.patterns[i].pattern, name, n, member)
		if matches != invalid {
			result = min(result, max(matches.negate(), e.checkMember(n.patterns[i].value, member)))
			applied = max(applied, matches)
		}
	}
	if result == invalid || applied == valid || n.additional == nil {
		return result, applied
	}
	return min(result, max(applied, e.checkMember(n.additional, member))), valid
}

func (e *evaluator) checkDependency(n *node, d dependency, v int, seen evaluated) verdict {
	if !e.hasProperty(v, d.name) {
		return valid
	}
	for _, name := range d.required {
		if !e.hasProperty(v, name) {
			e.fault = fault{keyword: "dependentRequired", node: n, value: v, missing: name}
			return invalid
		}
	}
	return e.check(d.schema, v, seen)
}

func (e *evaluator) hasProperty(v int, name string) bool {
	e.pay(1)
	for _, member := range e.members(v) {
		e.pay(1)
		found := e.readString(member - 1)
		if found == name || e.isSpent() {
			return true
		}
	}
	return false
}
