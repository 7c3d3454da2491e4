package image

import (
	"math/bits"

	"github.com/benbjohnson/immutable"
)

// partitionSet is a persistent set of partitions, a bit for each. The zero value is empty.
type partitionSet struct {
	words *immutable.SortedMap[PartitionID, uint64] // by the first partition that a word covers; no word is zero
	size  int
}

const wordBits = 64

func locate(id PartitionID) (first PartitionID, bit uint64) {
	return PartitionID{id.Topic, id.Partition &^ (wordBits - 1)}, 1 << (id.Partition & (wordBits - 1))
}

func (s partitionSet) has(id PartitionID) bool {
	if s.size == 0 {
		return false
	}
	first, bit := locate(id)
	word, _ := s.words.Get(first)
	return word&bit != 0
}

// with returns the set with or without id.
func (s partitionSet) with(id PartitionID, in bool) partitionSet {
	if s.has(id) == in {
		return s
	}
	if s.size == 0 {
		s.words = immutable.NewSortedMap[PartitionID, uint64](partitionOrder{})
	}
	first, bit := locate(id)
	word, _ := s.words.Get(first)
	if word == bit {
		s.words = s.words.Delete(first)
	} else {
		s.words = s.words.Set(first, word^bit)
	}
	if in {
		s.size++
	} else {
		s.size--
	}
	return s
}

// all yields the members by topic id and number.
func (s partitionSet) all(yield func(PartitionID) bool) {
	if s.size == 0 {
		return
	}
	for it := s.words.Iterator(); !it.Done(); {
		first, word, _ := it.Next()
		for ; word != 0; word &= word - 1 {
			if !yield(PartitionID{first.Topic, first.Partition + int32(bits.TrailingZeros64(word))}) {
				return
			}
		}
	}
}
