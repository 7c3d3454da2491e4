package jsonschema

import (
	"slices"
)

// set describes values that a writer can produce. Ignoring any part of it only adds values, so a proof may do that.
type set struct {
	kinds    kinds
	nodes    []*node  // each accepts every value
	excluded []*node  // each rejects every value
	choices  []choice // those of nodes that have not been split yet
}

// choice is an anyOf or a oneOf.
type choice struct {
	branches  []*node
	exclusive bool
}

var anyValue = set{kinds: allKinds}

// narrow returns the values of s that all the nodes accept.
func (b *budget) narrow(s set, nodes ...*node) set {
	s.nodes, s.excluded, s.choices = slices.Clip(s.nodes), slices.Clip(s.excluded), slices.Clip(s.choices)
	b.spend((len(s.excluded) + len(s.choices)) / 32)
	for queue := slices.Clip(nodes); len(queue) > 0 && b.spend(1+len(s.nodes)/32); queue = queue[1:] {
		n := queue[0]
		if n == nil || slices.Contains(s.nodes, n) {
			continue
		}
		s.kinds &= n.kinds
		s.nodes, s.excluded = append(s.nodes, n), appendNodes(s.excluded, n.not)
		if len(n.anyOf) > 0 {
			s.choices = append(s.choices, choice{n.anyOf, false})
		}
		if len(n.oneOf) > 0 {
			s.choices = append(s.choices, choice{n.oneOf, true})
		}
		queue = append(queue, n.all...)
	}
	return s
}

// choose returns the values of s that take the given branch of its first choice.
func (b *budget) choose(s set, branch int) set {
	first := s.choices[0]
	s.choices = s.choices[1:]
	if first.exclusive && *b >= 0 {
		s.excluded = slices.Concat(s.excluded, first.branches[:branch], first.branches[branch+1:])
	}
	return b.narrow(s, first.branches[branch])
}

func (s set) only(k kinds) set {
	s.kinds &= k
	return s
}

// has reports whether one of the set's nodes passes the test.
func (b *budget) has(s set, test func(*node) bool) bool {
	return b.spend(len(s.nodes)) && slices.ContainsFunc(s.nodes, test)
}

// collect returns one subschema of each of the set's nodes.
func (b *budget) collect(s set, pick func(*node) *node) (out []*node) {
	if b.spend(len(s.nodes)) {
		for _, n := range s.nodes {
			out = appendNodes(out, pick(n))
		}
	}
	return out
}

// property returns subschemas that the named property satisfies wherever it is present.
func (b *budget) property(s set, name string) (out []*node) {
	for _, n := range s.nodes {
		if *b < 0 {
			break
		}
		certain, _ := b.matchProperty(n, name)
		out = appendNodes(out, certain...)
	}
	return out
}

func (b *budget) requires(s set, name string) bool {
	return b.has(s, func(n *node) bool {
		_, found := slices.BinarySearch(n.Required, name)
		return b.spend(nameCost(name)) && found
	})
}

// enumerate returns a list that includes all values of s, if it knows one.
func (b *budget) enumerate(s set) (list []any, finite bool) {
	var values map[string]any
	if s.kinds&^(null|boolean) == 0 {
		values = map[string]any{"null": nil, "false": false, "true": true}
	}
	for _, n := range s.nodes {
		if n.values != nil && (values == nil || len(n.values) < len(values)) {
			values = n.values
		}
	}
	if values == nil {
		return nil, false
	}
	for _, key := range sortedKeys(values) {
		if b.spend(2+len(key)/32) && kindOf(values[key])&s.kinds != 0 {
			list = append(list, values[key])
		}
	}
	return list, true
}

// accepts reports whether v is known to be valid.
func (b *budget) accepts(n *node, v any) bool {
	return b.evaluate(n, v) == valid && *b >= 0
}

// lacks reports whether v is known not to be in s.
func (b *budget) lacks(s set, v any) bool {
	// The last nodes are the most specific, and so the cheapest.
	for _, n := range slices.Backward(s.nodes) {
		if *b < 0 || b.evaluate(n, v) == invalid {
			return true
		}
	}
	return slices.ContainsFunc(s.excluded, func(n *node) bool { return b.accepts(n, v) })
}

// emptyDepth is how many properties and choices deep isEmpty looks for a contradiction.
const emptyDepth = 4

// isEmpty reports whether s is known to have no values.
func (b *budget) isEmpty(s set, depth int) bool {
	if s.kinds == 0 || !b.spend(len(s.nodes)) {
		return true
	}
	if values, finite := b.enumerate(s); finite {
		return !slices.ContainsFunc(values, func(v any) bool { return !b.lacks(s, v) })
	}
	if s.kinds&^number == 0 && s.hasCrossedBounds() {
		return true
	}
	if depth == 0 {
		return false
	}
	if s.kinds == object && b.has(s, func(n *node) bool {
		return slices.ContainsFunc(n.Required, func(name string) bool {
			return b.isEmpty(b.narrow(anyValue, b.property(s, name)...), depth-1)
		})
	}) {
		return true
	}
	if len(s.choices) == 0 {
		return false
	}
	for i := range s.choices[0].branches {
		if !b.isEmpty(b.choose(s, i), depth-1) {
			return false
		}
	}
	return true
}
