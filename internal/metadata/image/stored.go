package image

import (
	"bytes"
	"iter"

	"github.com/benbjohnson/immutable"

	"weir/internal/protocol/records"
)

// stored holds the latest record for each key. Keeping the record itself lets a snapshot repeat its version and unknown tags.
type stored[K any] struct {
	m *immutable.SortedMap[K, records.Versioned]
}

// order adapts a comparison function to the persistent maps.
type order[K any] func(a, b K) int

// Compare implements immutable.Comparer.
func (o order[K]) Compare(a, b K) int { return o(a, b) }

func newStored[K any](compare order[K]) stored[K] {
	return stored[K]{immutable.NewSortedMap[K, records.Versioned](compare)}
}

func (s *stored[K]) set(key K, v records.Versioned) { s.m = s.m.Set(key, v) }
func (s *stored[K]) remove(key K)                   { s.m = s.m.Delete(key) }

func (s *stored[K]) all() iter.Seq2[K, records.Versioned] {
	return func(yield func(K, records.Versioned) bool) {
		for it := s.m.Iterator(); !it.Done(); {
			if key, v, ok := it.Next(); !ok || !yield(key, v) {
				return
			}
		}
	}
}

func (s *stored[K]) write(sink recordSink) bool {
	for _, v := range s.all() {
		if !sink(v) {
			return false
		}
	}
	return true
}

func (s *stored[K]) equal(other *stored[K]) bool {
	same := true
	diff(s.m, other.m, func(K) { same = false }, func(a, b records.Versioned) bool {
		return bytes.Equal(records.AppendMetadata(nil, a), records.AppendMetadata(nil, b))
	})
	return same
}
