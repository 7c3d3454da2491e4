package jsonschema

import (
	"fmt"
	"slices"

	"weir/internal/addon/registry/schema"
)

// reasons is empty if a check has found its proof. Its paths are relative to the value that was checked.
type reasons []schema.Reason

func refuse(kind, format string, args ...any) reasons {
	return reasons{{Kind: kind, Message: clip(fmt.Sprintf(format, args...))}}
}

func undecided(keyword string) reasons {
	return refuse("UNDECIDABLE", "cannot prove that the writer's values satisfy the reader's %s", keyword)
}

func (r *reasons) add(more reasons) { r.addAt("", more) }

func (r *reasons) addAt(path string, more reasons) {
	for _, reason := range more {
		if len(*r) == schema.MaxReasons {
			return
		}
		reason.Path = clip(path + reason.Path)
		if !slices.Contains(*r, reason) {
			*r = append(*r, reason)
		}
	}
}

// maxProofDepth bounds the stack. References let a proof go deeper than either text.
const maxProofDepth = 10 * schema.MaxDepth

type pair [2]*node

// rules says what a comparison assumes about applications. Each value includes the assumptions of those before it.
type rules int

const (
	exact        rules = iota
	withDefaults       // readers fill in the default of a missing property
	lenient            // writers send only the properties that they declare, and readers skip those that they do not
)

// comparison is the state of one call of CheckReads.
type comparison struct {
	budget
	rules   rules
	depth   int
	results map[string]reasons // of checkChild
	passed  []string           // the keys of results that passed or are assumed to, in order
	equal   map[pair]bool
}

// checkChild checks a property or an item that satisfies all of writers. When recursion leads back to the same
// question, it is assumed to pass. That is induction: the question is now about a smaller value.
func (c *comparison) checkChild(path string, writers []*node, r *node) (out reasons) {
	if r == nil || !c.spend(2+len(writers)) {
		return nil
	}
	text := fmt.Appendf(nil, "%d %p", c.rules, r)
	for _, w := range writers {
		text = fmt.Appendf(text, "%p", w)
	}
	key := string(text)
	found, known := c.results[key]
	if !known {
		mark := len(c.passed)
		c.results[key], c.passed = nil, append(c.passed, key)
		if found = c.check(c.narrow(anyValue, writers...), r); len(found) > 0 {
			// What has passed since may rest on the false assumption.
			for _, later := range c.passed[mark:] {
				delete(c.results, later)
			}
			c.results[key], c.passed = found, c.passed[:mark]
		}
	}
	c.spend(2 * len(found))
	out.addAt(path, found)
	return out
}

// check tries to prove that r accepts all of w.
func (c *comparison) check(w set, r *node) (out reasons) {
	c.depth++
	defer func() { c.depth-- }()
	if c.depth > maxProofDepth {
		c.budget = -1
	}
	if r == nil || w.kinds == 0 || !c.spend(4) || c.has(w, func(n *node) bool { return c.same(n, r) }) {
		return nil
	}
	if values, finite := c.enumerate(w); finite {
		for _, v := range values {
			if len(out) < schema.MaxReasons && !c.accepts(r, v) && !c.lacks(w, v) {
				out.add(refuse("VALUE_REMOVED", "the writer allows %s, which the reader may reject", canonical(v)))
			}
		}
		return out
	}
	if found := c.checkKeywords(w, r); len(found) == 0 || len(w.choices) == 0 {
		return found
	}
	for i := range w.choices[0].branches {
		out.add(c.check(c.choose(w, i), r))
	}
	return out
}

// proves makes no assumptions, because its result is used to rule values out.
func (c *comparison) proves(w set, r *node) bool {
	outer := c.rules
	c.rules = exact
	defer func() { c.rules = outer }()
	return len(c.check(w, r)) == 0
}

func (c *comparison) checkKeywords(w set, r *node) (out reasons) {
	switch extra := w.kinds &^ r.kinds; {
	case r.kinds == 0:
		return refuse("NOT_ALLOWED", "the writer allows a value here, and the reader allows none")
	case r.values != nil:
		return refuse("ENUM_ADDED", "the reader allows only listed values, and the writer allows others")
	case extra != 0:
		return refuse("TYPE_MISMATCH", "the writer allows %s, and the reader only %s", extra, r.kinds)
	case r.isDynamic():
		return undecided("$dynamicRef or $recursiveRef")
	}
	if w.kinds&number != 0 {
		out.add(c.checkNumber(w, r))
	}
	if w.kinds&str != 0 {
		out.add(c.checkString(w, r))
	}
	if w.kinds&array != 0 {
		out.add(c.checkArray(w, r))
	}
	if w.kinds&object != 0 {
		out.add(c.checkObject(w.only(object), r))
	}
	for _, part := range r.all {
		out.add(c.check(w, part))
	}
	for k := null; k <= object; k <<= 1 {
		out.add(c.checkChoice(w.only(k), choice{r.anyOf, false}))
		out.add(c.checkChoice(w.only(k), choice{r.oneOf, true}))
	}
	if r.not != nil && !c.disjoint(w, r.not) {
		out.add(undecided(`"not"`))
	}
	out.add(c.checkCondition(w, r))
	return out
}

// checkChoice looks for a branch that accepts all of w, which has one kind. Failing that, it reports on the closest.
func (c *comparison) checkChoice(w set, r choice) reasons {
	if w.kinds == 0 || len(r.branches) == 0 || !c.spend(len(r.branches)) {
		return nil
	}
	if len(w.choices) > 0 {
		return undecided("alternatives") // check splits the writer's and tries again
	}
	candidates := slices.DeleteFunc(slices.Clone(r.branches), func(n *node) bool { return c.narrow(w, n).kinds == 0 })
	// Most branches are unchanged, and those are quick to find.
	match := slices.IndexFunc(candidates, func(branch *node) bool {
		return c.has(w, func(n *node) bool { return c.same(n, branch) })
	})
	closest := refuse("TYPE_MISMATCH", "the writer allows %s, and none of the reader's alternatives does", w.kinds)
	for i, best := 0, 0; match < 0 && i < len(candidates); i++ {
		found := c.check(w, candidates[i])
		distance := 2 * len(found)
		if distance == 0 {
			match = i
		} else if found[0].Kind == "VALUE_REMOVED" {
			distance++ // probably the branch for another value of a discriminator
		}
		if i == 0 || distance < best {
			closest, best = found, distance
		}
	}
	if match < 0 {
		return closest
	}
	if c.rules == lenient && w.kinds == object {
		return nil // open objects nearly always overlap
	}
	for i, other := range candidates {
		if r.exclusive && i != match && !c.disjoint(w, other) {
			return refuse("ONE_OF_OVERLAPS", "a value of the writer may match several alternatives of the reader's oneOf; "+
				"use anyOf, or require a property with a different const in each")
		}
	}
	return nil
}

// disjoint reports whether r is known to reject all of w.
func (c *comparison) disjoint(w set, r *node) bool {
	c.spend(len(w.excluded) / 16)
	if slices.ContainsFunc(w.excluded, func(n *node) bool { return c.same(n, r) }) {
		return true
	}
	both := c.narrow(w, r)
	if c.isEmpty(both, emptyDepth) {
		return true
	}
	both.excluded = nil
	return slices.ContainsFunc(w.excluded, func(n *node) bool { return c.proves(both, n) })
}

func (c *comparison) checkCondition(w set, r *node) (out reasons) {
	if r.condition == nil {
		return nil
	}
	met, unmet := c.narrow(w, r.condition), w
	unmet.excluded = append(slices.Clip(w.excluded), r.condition)
	for _, n := range w.nodes {
		if c.same(n.condition, r.condition) {
			met, unmet = c.narrow(met, n.then), c.narrow(unmet, n.otherwise)
		}
	}
	if found := c.check(met, r.then); len(found) > 0 && !c.disjoint(w, r.condition) {
		out.add(found)
	}
	if found := c.check(unmet, r.otherwise); len(found) > 0 && !c.proves(w, r.condition) {
		out.add(found)
	}
	return out
}

// same reports whether two subschemas differ only in annotations, with all that they refer to.
func (c *comparison) same(a, b *node) bool {
	var assumed []pair
	if c.matchNodes(a, b, &assumed, 0) {
		return true
	}
	for _, p := range assumed {
		if c.equal[p] {
			delete(c.equal, p)
		}
	}
	return false
}

func (c *comparison) matchNodes(a, b *node, assumed *[]pair, depth int) bool {
	if a == nil || b == nil {
		return a == b
	}
	if a.digest != b.digest || a.derived || a.isDynamic() || b.isDynamic() {
		return false
	}
	p := pair{a, b}
	if equal, known := c.equal[p]; known {
		return equal
	}
	if depth > maxProofDepth || !c.spend(2+len(a.children)/4) {
		return false
	}
	c.equal[p], *assumed = true, append(*assumed, p)
	for i := range a.children {
		if !c.matchNodes(a.children[i], b.children[i], assumed, depth+1) {
			c.equal[p] = false
			return false
		}
	}
	return true
}
