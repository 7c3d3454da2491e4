package producer

import "maps"

// table holds producers by id. One is held outside of the map, so that a log with a single producer needs none.
type table struct {
	first *node
	rest  map[int64]*node
}

func (t *table) get(id int64) *node {
	if t.first != nil && t.first.ID == id {
		return t.first
	}
	return t.rest[id]
}

// put adds a producer, or replaces the one with its id.
func (t *table) put(n *node) {
	t.remove(n.ID)
	switch {
	case t.first == nil:
		t.first = n
	case t.rest == nil:
		t.rest = map[int64]*node{n.ID: n}
	default:
		t.rest[n.ID] = n
	}
}

func (t *table) remove(id int64) {
	if t.first != nil && t.first.ID == id {
		t.first = nil
	}
	delete(t.rest, id)
}

func (t *table) len() int {
	if t.first == nil {
		return len(t.rest)
	}
	return len(t.rest) + 1
}

// all yields the producers in any order. The caller may remove the current one.
func (t *table) all(yield func(*node) bool) {
	if t.first != nil && !yield(t.first) {
		return
	}
	for _, n := range t.rest {
		if !yield(n) {
			return
		}
	}
}

// shrink returns a copy of a map that has lost most of the entries that it had before. A map never gives memory back.
func shrink[V any](m map[int64]V, before int) map[int64]V {
	if 2*len(m) >= before {
		return m
	}
	return maps.Collect(maps.All(m))
}
