// Package sorted provides an immutable map that is ordered by its keys.
//
// Go compiles the methods of a generic type, and everything generic that they call, again in each package that can reach the
// type. So Map has only four short methods, and reaches its B-tree through function values, where the compiler stops. The other
// operations are functions, which only their callers compile.
package sorted

import "iter"

// Map is an immutable sorted map that any goroutine may read or derive others from. Reading does not allocate. Maps that
// compare equal with == have the same contents. V must not be an interface type.
//
// The zero value is empty. It accepts keys of type string, int, int32 and ID; other keys need New.
type Map[K, V any] struct{ tree *tree[K] }

// ID is the key for a uuid.UUID, which is assignable to it and which this folder cannot import. It is ordered by its bytes.
type ID = [16]byte

// New returns an empty map with the order of compare.
//
// Each package that calls it compiles a B-tree for K, also through an inlined function. Keep the result in a package variable.
func New[K, V any](compare func(a, b K) int) Map[K, V] {
	t := newTree(func(a, b item[K]) bool { return compare(a.key, b.key) < 0 })
	t.empty = t
	return Map[K, V]{t}
}

// Draft lets a series of changes copy each node once, instead of once for each change. A map that was made with a draft is
// changed in place by the next call with that draft, so stop using the draft before sharing the map or deriving another from it.
// A loop over the map may replace the entry that it is visiting; it may or may not see other changes.
type Draft struct{ _ byte } // with a size, so that each has its own address

// Len returns the number of keys.
func (m Map[K, V]) Len() int {
	if m.tree == nil {
		return 0
	}
	return m.tree.count
}

// Get returns the value of a key.
func (m Map[K, V]) Get(key K) (value V, ok bool) {
	if m.tree != nil {
		value, ok = m.tree.get(m.tree, key).(V)
	}
	return value, ok
}

// Set returns the map with a value for a key.
func (m Map[K, V]) Set(key K, value V) Map[K, V] {
	t, _ := change(m.tree, nil, key, value)
	return Map[K, V]{t}
}

// Delete returns the map without a key.
func (m Map[K, V]) Delete(key K) Map[K, V] {
	t, _ := change(m.tree, nil, key, nil)
	return Map[K, V]{t}
}

// Put sets a key in *m as part of a draft, and returns its previous value or the zero value.
func Put[K, V any](d *Draft, m *Map[K, V], key K, value V) (old V) {
	var previous any
	m.tree, previous = change(m.tree, d, key, value)
	old, _ = previous.(V)
	return old
}

// Remove deletes a key from *m as part of a draft, and returns its previous value or the zero value.
func Remove[K, V any](d *Draft, m *Map[K, V], key K) (old V) {
	var previous any
	m.tree, previous = change(m.tree, d, key, nil)
	old, _ = previous.(V)
	return old
}

// All yields the entries in ascending order.
func All[K, V any](m Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		var none K
		scan(m.tree, none, false, yield)
	}
}

// From yields the entries whose key is at least start, in ascending order.
func From[K, V any](m Map[K, V], start K) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) { scan(m.tree, start, true, yield) }
}

// Values yields the values in the order of their keys.
func Values[K, V any](m Map[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		var none K
		scan(m.tree, none, false, func(_ K, value V) bool { return yield(value) })
	}
}

// Keys returns the keys in ascending order, in a new slice.
func Keys[K, V any](m Map[K, V]) []K {
	keys := make([]K, 0, m.Len())
	for key := range All(m) {
		keys = append(keys, key)
	}
	return keys
}

// First returns the entry with the lowest key.
func First[K, V any](m Map[K, V]) (key K, value V, ok bool) {
	if m.tree == nil {
		return key, value, false
	}
	first := m.tree.first(m.tree)
	value, ok = first.value.(V)
	return first.key, value, ok
}

// Equal reports whether two maps have the same entries. It takes constant time if a == b.
func Equal[K any, V comparable](a, b Map[K, V]) bool {
	if a == b {
		return true
	}
	if a.Len() != b.Len() {
		return false
	}
	for key, value := range All(a) {
		if other, ok := b.Get(key); !ok || other != value {
			return false
		}
	}
	return true
}

// AddCount returns the map with n added to the counter of a key. It keeps only positive counters.
func AddCount[K any, N int | int64](m Map[K, N], key K, n N) Map[K, N] {
	if old, _ := m.Get(key); old+n > 0 {
		return m.Set(key, old+n)
	}
	return m.Delete(key)
}
