package share

import (
	"iter"
	"maps"
	"slices"

	"weir/internal/common/protocol/uuid"
)

// Partitions is a set of partitions by topic id. The lists are sorted, not empty, and never modified in place, so
// sets can share them.
type Partitions map[uuid.UUID][]int32

func (s Partitions) add(topic uuid.UUID, partitions []int32) {
	if len(partitions) > 0 {
		all := slices.Concat(s[topic], partitions)
		slices.Sort(all)
		s[topic] = slices.Compact(all)
	}
}

// remove takes out a sorted list of partitions.
func (s Partitions) remove(topic uuid.UUID, partitions []int32) {
	s[topic] = slices.DeleteFunc(slices.Clone(s[topic]), func(p int32) bool {
		_, found := slices.BinarySearch(partitions, p)
		return found
	})
	if len(s[topic]) == 0 {
		delete(s, topic)
	}
}

func (s Partitions) has(topic uuid.UUID, partition int32) bool {
	_, found := slices.BinarySearch(s[topic], partition)
	return found
}

func (s Partitions) equal(other Partitions) bool { return maps.EqualFunc(s, other, slices.Equal) }

// sorted yields the topics in the order of their ids.
func (s Partitions) sorted() iter.Seq2[uuid.UUID, []int32] {
	return func(yield func(uuid.UUID, []int32) bool) {
		for _, id := range slices.SortedFunc(maps.Keys(s), uuid.UUID.Compare) {
			if !yield(id, s[id]) {
				return
			}
		}
	}
}

// normalize sorts lists that were built by appending, and removes duplicates.
func (s Partitions) normalize() Partitions {
	for id, ps := range s {
		slices.Sort(ps)
		s[id] = slices.Compact(ps)
	}
	return s
}
