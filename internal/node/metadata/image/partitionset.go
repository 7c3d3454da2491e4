package image

import (
	"math/bits"

	"weir/internal/common/base/sorted"
)

// partitionSet is a persistent set of partitions, a bit for each. The zero value is empty.
type partitionSet struct {
	words sorted.Map[PartitionID, *word] // by the first partition that a word covers; no word is zero
	size  int
	// last is the word that was last changed in place, and lastKey its key. Most changes come in order.
	last    *word
	lastKey PartitionID
}

// word is changed in place by the delta that holds its draft.
type word struct {
	draft *sorted.Draft
	bits  uint64
}

const wordBits = 64

var noWords = sorted.New[PartitionID, *word](PartitionID.Compare)

func locate(id PartitionID) (first PartitionID, bit uint64) {
	return PartitionID{id.Topic, id.Partition &^ (wordBits - 1)}, 1 << (id.Partition & (wordBits - 1))
}

// with returns the set with or without id. It invalidates s if that was made with the same draft.
func (s partitionSet) with(id PartitionID, in bool, d *sorted.Draft) partitionSet {
	if s.size == 0 {
		s.words = noWords
	}
	first, bit := locate(id)
	w, ok := s.last, true
	if w == nil || s.lastKey != first {
		w, ok = s.words.Get(first)
	}
	s.last = nil
	switch {
	case in == (ok && w.bits&bit != 0):
		return s
	case !ok:
		sorted.Put(d, &s.words, first, &word{d, bit})
	case w.bits == bit:
		sorted.Remove(d, &s.words, first)
	case w.draft == d:
		w.bits ^= bit
		s.last, s.lastKey = w, first
	default:
		sorted.Put(d, &s.words, first, &word{d, w.bits ^ bit})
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
	for first, w := range sorted.All(s.words) {
		for rest := w.bits; rest != 0; rest &= rest - 1 {
			if !yield(PartitionID{first.Topic, first.Partition + int32(bits.TrailingZeros64(rest))}) {
				return
			}
		}
	}
}
