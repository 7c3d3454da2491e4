package sorted

import (
	"encoding/binary"
	"fmt"

	"github.com/tidwall/btree"
)

// tree is one version of a map. Values are untyped, so that maps with the same type of key share their code; nil stands for a
// missing one. Keys are typed, because a lookup would allocate to box one.
type tree[K any] struct {
	*operations[K]
	items any // a *btree.BTreeG[item[K]]
	count int
	draft *Draft // may change it in place
}

// operations hides the B-tree. It is no interface, because each importer would compile wrappers for its methods.
type operations[K any] struct {
	get   func(t *tree[K], key K) any
	first func(t *tree[K]) item[K]
	read  func(t *tree[K], start K, seek bool) page[K]
	put   func(t *tree[K], d *Draft, key K, value any) (next *tree[K], old any)
	empty *tree[K] // what the last deletion leaves; nil for a default order
}

type item[K any] struct {
	_     [0]func() // not comparable, so importers compile no equality functions
	key   K
	value any
}

// page is a run of items. Iteration copies pages, because a loop body that is passed to a function value moves to the heap.
type page[K any] struct {
	items [pageSize]item[K]
	count int
}

const (
	pageSize = 16
	degree   = 8 // small nodes, because a single change copies one on each level
)

// The trees that zero maps start from.
var (
	noStrings = newTree(func(a, b item[string]) bool { return a.key < b.key })
	noInts    = newTree(func(a, b item[int]) bool { return a.key < b.key })
	noInt32s  = newTree(func(a, b item[int32]) bool { return a.key < b.key })
	noIDs     = newTree(func(a, b item[ID]) bool {
		x, y := binary.BigEndian.Uint64(a.key[:]), binary.BigEndian.Uint64(b.key[:])
		return x < y || x == y && binary.BigEndian.Uint64(a.key[8:]) < binary.BigEndian.Uint64(b.key[8:])
	})
)

// emptyTree returns the empty *tree[K] for a nil *K. It is not inlined, so that callers do not compile its cases.
//
//go:noinline
func emptyTree(key any) any {
	switch key.(type) {
	case *string:
		return noStrings
	case *int:
		return noInts
	case *int32:
		return noInt32s
	case *ID:
		return noIDs
	}
	panic(fmt.Sprintf("BUG: %T points to a key without a default order; make the map with sorted.New", key))
}

// change is put for a tree that may be nil.
func change[K any](t *tree[K], d *Draft, key K, value any) (next *tree[K], old any) {
	if t == nil {
		if value == nil {
			return nil, nil
		}
		t = emptyTree((*K)(nil)).(*tree[K])
	}
	return t.put(t, d, key, value)
}

// scan yields all entries, or with seek those from start on.
func scan[K, V any](t *tree[K], start K, seek bool, yield func(K, V) bool) {
	if t == nil || t.count == 0 {
		return
	}
	for {
		p := t.read(t, start, seek)
		for i := range min(p.count, pageSize-1) { // the last item of a full page starts the next one
			if !yield(p.items[i].key, p.items[i].value.(V)) {
				return
			}
		}
		if p.count < pageSize {
			return
		}
		start, seek = p.items[pageSize-1].key, true
	}
}

func newTree[K any](less func(a, b item[K]) bool) *tree[K] {
	return &tree[K]{
		operations: &operations[K]{get: getValue[K], first: getFirst[K], read: readPage[K], put: putValue[K]},
		items:      btree.NewBTreeGOptions(less, btree.Options{Degree: degree, NoLocks: true}),
	}
}

func itemsOf[K any](t *tree[K]) *btree.BTreeG[item[K]] { return t.items.(*btree.BTreeG[item[K]]) }

func getValue[K any](t *tree[K], key K) any {
	found, _ := itemsOf(t).Get(item[K]{key: key})
	return found.value
}

func getFirst[K any](t *tree[K]) item[K] {
	found, _ := itemsOf(t).Min()
	return found
}

func readPage[K any](t *tree[K], start K, seek bool) (p page[K]) {
	add := func(it item[K]) bool {
		p.items[p.count] = it
		p.count++
		return p.count < pageSize
	}
	if seek {
		itemsOf(t).Ascend(item[K]{key: start}, add)
	} else {
		itemsOf(t).Scan(add)
	}
	return p
}

func putValue[K any](t *tree[K], d *Draft, key K, value any) (next *tree[K], old any) {
	if d == nil || d != t.draft {
		if value == nil && getValue(t, key) == nil {
			return t, nil
		}
		// Copy writes to its receiver, so it gets a header that no other goroutine reads.
		header := *itemsOf(t)
		t = &tree[K]{operations: t.operations, items: header.Copy(), draft: d}
	}
	var previous item[K]
	if value == nil {
		previous, _ = itemsOf(t).Delete(item[K]{key: key})
	} else {
		previous, _ = itemsOf(t).Set(item[K]{key: key, value: value})
	}
	if t.count = itemsOf(t).Len(); t.count == 0 {
		t = t.empty
	}
	return t, previous.value
}
