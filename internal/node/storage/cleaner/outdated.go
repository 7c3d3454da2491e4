package cleaner

import "math/bits"

// outdatedSet holds the offsets of learned records whose key was learned again later. Reading it in order costs far less
// than a digest and a search for each record. It has one bit for each offset of a leading part of the dirty range.
//
// A bit can stand for a record only if no other one has its offset. A producer can break that in an uncompressed batch, whose
// offset deltas are not checked; the set then covers nothing for the rest of the run.
type outdatedSet struct {
	first int64 // the offset of bit 0
	words []uint64
	next  int64 // the lowest offset that the next learned record may have
	whole int64 // the offset after the last batch that was learned to its end
}

// prepare empties the set and makes it cover the given number of offsets, from first on.
func (s *outdatedSet) prepare(first, offsets int64) {
	*s = outdatedSet{first: first, next: first, whole: first, words: append(s.words[:0], make([]uint64, (offsets+63)/64)...)}
}

// checkOrder must be called for each record before it is learned, with the last offset of its batch.
func (s *outdatedSet) checkOrder(offset, batchLast int64) {
	if offset < s.next || offset > batchLast {
		s.words = s.words[:0]
	}
	s.next = offset + 1
}

// endBatch must be called after each batch that was learned to its end, with its last offset.
func (s *outdatedSet) endBatch(last int64) { s.next, s.whole = last+1, last+1 }

// learnedWhole reports whether endBatch was called for the batch with a last offset.
func (s *outdatedSet) learnedWhole(last int64) bool { return last >= s.first && last < s.whole }

// covers reports whether an offset has a bit.
func (s *outdatedSet) covers(offset int64) bool {
	return offset >= s.first && (offset-s.first)/64 < int64(len(s.words))
}

func (s *outdatedSet) add(offset int64) {
	if s.covers(offset) {
		i := uint64(offset - s.first)
		s.words[i/64] |= 1 << (i % 64)
	}
}

// has reports whether a covered offset is in the set.
func (s *outdatedSet) has(offset int64) bool {
	i := uint64(offset - s.first)
	return s.words[i/64]>>(i%64)&1 != 0
}

// count returns how many offsets of [from, to] are in the set, or 0 unless all of them are covered.
func (s *outdatedSet) count(from, to int64) (n int) {
	if !s.covers(from) || !s.covers(to) {
		return 0
	}
	for i, end := uint64(from-s.first), uint64(to-s.first)+1; i < end; {
		width := min(64-i%64, end-i)
		n += bits.OnesCount64(s.words[i/64] >> (i % 64) << (64 - width))
		i += width
	}
	return n
}
