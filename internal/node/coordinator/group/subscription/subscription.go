// Package subscription indexes the lists of topic names in a group. Most members have the same list, so each distinct
// list is kept and counted once.
package subscription

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"weir/internal/common/base/sorted"
)

// Index is an immutable collection of lists, in which a list may occur many times. The zero value is empty.
type Index struct {
	lists sorted.Map[string, list] // by digest
	names sorted.Map[string, int]  // how many distinct lists have each name
}

type list struct {
	names []string
	users int
}

// Sorted returns the distinct names in ascending order, which is the form of a list. It is never nil.
func Sorted(names []string) []string {
	out := append([]string{}, names...)
	slices.Sort(out)
	return slices.Compact(out)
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
		x.names = sorted.AddCount(x.names, name, by)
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
	_, ok := x.names.Get(name)
	return ok
}

// Names returns the names of all lists in ascending order.
func (x Index) Names() []string { return sorted.Keys(x.names) }
