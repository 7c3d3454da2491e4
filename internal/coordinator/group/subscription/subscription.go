// Package subscription indexes the lists of topic names in a group. Most members have the same list, so each distinct
// list is kept and counted once.
package subscription

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/benbjohnson/immutable"
)

// Index is an immutable collection of lists, in which a list may occur many times. The zero value is empty.
type Index struct {
	lists *immutable.SortedMap[string, list] // by digest
	names *immutable.SortedMap[string, int]  // how many distinct lists have each name
}

type list struct {
	names []string
	users int
}

// Sorted returns the distinct names in ascending order, which is the form of a list. It is never nil.
func Sorted(names []string) []string {
	sorted := append([]string{}, names...)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}

// Contains reports whether a list has a name.
func Contains(list []string, name string) bool {
	_, found := slices.BinarySearch(list, name)
	return found
}

// Identity returns a value that is equal for lists that are shared.
func Identity(list []string) *string {
	if len(list) == 0 {
		return nil
	}
	return &list[0]
}

// Equal compares lists, and takes constant time if they are shared.
func Equal(a, b []string) bool {
	return len(a) == len(b) && (Identity(a) == Identity(b) || slices.Equal(a, b))
}

// Replace returns the index with one occurrence of the list old replaced by next. Either may be empty. It also
// returns the shared copy of next, which the caller keeps and must not change.
func (x Index) Replace(old, next []string) (_ Index, shared []string) {
	if len(next) > 0 && Equal(old, next) {
		return x, old
	}
	shared = x.count(next, 1)
	x.count(old, -1)
	return x, shared
}

func (x *Index) count(names []string, by int) (shared []string) {
	if len(names) == 0 {
		return names
	}
	if x.lists == nil {
		x.lists, x.names = immutable.NewSortedMap[string, list](nil), immutable.NewSortedMap[string, int](nil)
	}
	key := digest(names)
	l, known := x.lists.Get(key)
	if !known {
		l.names = names
	}
	if l.users += by; l.users > 0 {
		x.lists = x.lists.Set(key, l)
	} else {
		x.lists = x.lists.Delete(key)
	}
	if known && l.users > 0 {
		return l.names
	}
	for _, name := range names {
		if n, _ := x.names.Get(name); n+by > 0 {
			x.names = x.names.Set(name, n+by)
		} else {
			x.names = x.names.Delete(name)
		}
	}
	return l.names
}

func digest(names []string) string {
	h := sha256.New()
	var buf []byte
	for _, name := range names {
		buf = append(binary.AppendUvarint(buf[:0], uint64(len(name))), name...)
		h.Write(buf)
	}
	return string(h.Sum(nil))
}

// Has reports whether any list has a name.
func (x Index) Has(name string) bool {
	if x.names == nil {
		return false
	}
	_, ok := x.names.Get(name)
	return ok
}

// Names returns the names of all lists in ascending order.
func (x Index) Names() []string {
	if x.names == nil {
		return nil
	}
	out := make([]string, 0, x.names.Len())
	for it := x.names.Iterator(); !it.Done(); {
		name, _, _ := it.Next()
		out = append(out, name)
	}
	return out
}
