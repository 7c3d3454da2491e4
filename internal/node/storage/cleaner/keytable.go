package cleaner

import (
	"encoding/binary"
	"math/bits"

	"github.com/dchest/siphash"

	"weir/internal/common/base/rng"
)

// A keyTable stores a digest in place of each key, so two keys with one digest would supersede each other. The digest is
// SipHash-128 with a secret that changes with every run and never leaves the process. A client can therefore neither
// construct a collision nor crowd its keys into one bucket.
//
// Slots come in buckets of eight, which fill from the front and overflow into the next bucket. One word per bucket holds a tag
// byte for each slot, so a search rules out eight slots with one comparison and rarely reads an entry that is not its own.

const (
	bucketSlots = 8
	slotBytes   = 24 // a tag and a keyEntry
	queueLen    = 64 // keys that are inserted together

	everyTag  uint64 = 0x0101010101010101
	takenBits        = 0x80 * everyTag // a free slot has tag 0
)

// keyDigest identifies a key. high chooses its bucket, and the lowest byte of low is its tag.
type keyDigest struct{ high, low uint64 }

func (d keyDigest) tag() uint64 { return d.low&0x7f | 0x80 }

// keyEntry is a digest without its tag, and an offset. A struct of integers would be padded.
type keyEntry [23]byte

func (e *keyEntry) setDigest(d keyDigest) {
	binary.LittleEndian.PutUint64(e[7:], d.low) // high overwrites the tag
	binary.LittleEndian.PutUint64(e[:], d.high)
}

func (e *keyEntry) hasDigest(d keyDigest) bool {
	return binary.LittleEndian.Uint64(e[:]) == d.high && binary.LittleEndian.Uint64(e[7:])>>8 == d.low>>8
}

func (e *keyEntry) setOffset(offset int64) { binary.LittleEndian.PutUint64(e[15:], uint64(offset)) }
func (e *keyEntry) offset() int64          { return int64(binary.LittleEndian.Uint64(e[15:])) }

// keyTable knows the newest offset of a bounded number of keys. It is not safe for concurrent use.
type keyTable struct {
	tags    []uint64
	entries []keyEntry
	// Invariant: keys+len(queue) <= maxKeys < len(entries), so every search reaches a free slot.
	keys, maxKeys int
	secret        [16]byte

	queue    []queuedKey // learned, but not yet inserted
	touched  uint64      // keeps the compiler from dropping the reads of prefetch
	outdated outdatedSet // the offsets that the table held before newer ones
}

type queuedKey struct {
	digest keyDigest
	offset int64
}

// prepare empties the table for a run that learns at most the given number of offsets, from first on. It takes up to budget
// bytes, rounded up to a whole bucket, and fills them to the share load. The outdated offsets take at most one more byte per slot.
func (t *keyTable) prepare(budget int64, load float64, first, records int64) {
	affordable := max(budget/slotBytes, 2)
	t.keys, t.maxKeys = 0, int(max(min(int64(float64(affordable)*load), affordable-1, records), 1))
	slots := int(min(float64(t.maxKeys)/load+1, float64(affordable)))
	buckets := (slots + bucketSlots - 1) / bucketSlots
	if buckets > cap(t.tags) {
		t.tags, t.entries = make([]uint64, buckets), make([]keyEntry, buckets*bucketSlots)
	} else {
		t.tags, t.entries = t.tags[:buckets], t.entries[:buckets*bucketSlots]
		clear(t.tags) // an entry without a tag is never read
	}
	t.secret, t.queue = rng.Secret(), t.queue[:0]
	t.outdated.prepare(first, min(records, 8*int64(len(t.entries))))
}

// full reports whether learning must end.
func (t *keyTable) full() bool {
	if t.keys+len(t.queue) < t.maxKeys {
		return false
	}
	t.flush()
	return t.keys == t.maxKeys
}

// occupancy returns the share of the slots that are taken.
func (t *keyTable) occupancy() float64 { return float64(t.keys) / float64(len(t.entries)) }

// learn makes offset the newest of a key, at the latest with the next flush. The table must not be full.
func (t *keyTable) learn(key []byte, offset int64) {
	if t.queue = append(t.queue, queuedKey{t.digest(key), offset}); len(t.queue) == queueLen {
		t.flush()
	}
}

// flush inserts the queued keys, in order.
func (t *keyTable) flush() {
	t.prefetch()
	for _, k := range t.queue {
		t.insert(k.digest, k.offset)
	}
	t.queue = t.queue[:0]
}

// prefetch reads the memory that the queued keys will most likely need. In a large table each search misses the cache twice;
// these loops have no branch that depends on what they read, so the processor waits for many misses at once.
func (t *keyTable) prefetch() {
	var sum uint64
	for _, k := range t.queue {
		sum += t.tags[t.home(k.digest)]
	}
	for _, k := range t.queue {
		b := t.home(k.digest)
		equalOrFree := equalTags(t.tags[b], k.digest) | takenBits&^t.tags[b]
		e := &t.entries[b*bucketSlots+bits.TrailingZeros64(equalOrFree)/8%bucketSlots]
		sum += uint64(e[0]) + uint64(e[len(e)-1])
	}
	t.touched = sum
}

func (t *keyTable) insert(d keyDigest, offset int64) {
	slot, known := t.search(d)
	if known {
		t.outdated.add(t.entries[slot].offset())
	} else {
		t.tags[slot/bucketSlots] |= d.tag() << (slot % bucketSlots * 8)
		t.entries[slot].setDigest(d)
		t.keys++
	}
	t.entries[slot].setOffset(offset)
}

// supersedes reports whether the key was learned at a higher offset.
func (t *keyTable) supersedes(key []byte, offset int64) bool {
	slot, known := t.search(t.digest(key))
	return known && t.entries[slot].offset() > offset
}

func (t *keyTable) digest(key []byte) keyDigest {
	high, low := siphash.Hash128(binary.LittleEndian.Uint64(t.secret[:]), binary.LittleEndian.Uint64(t.secret[8:]), key)
	return keyDigest{high, low}
}

// home returns the bucket at which the search for a digest begins.
func (t *keyTable) home(d keyDigest) int {
	b, _ := bits.Mul64(d.high, uint64(len(t.tags)))
	return int(b)
}

// equalTags returns the top bit of each tag of a bucket that equals that of a digest.
func equalTags(tags uint64, d keyDigest) uint64 {
	// Equal tags leave a zero byte in diff. Adding 0x7f to the low bits of a byte sets its top bit unless they are all zero.
	diff := tags ^ d.tag()*everyTag
	return takenBits &^ (diff | (diff&^takenBits + ^takenBits))
}

// search returns the slot that has a digest, or else the free one that it would get.
func (t *keyTable) search(d keyDigest) (slot int, known bool) {
	for b := t.home(d); ; b++ {
		if b == len(t.tags) {
			b = 0
		}
		tags := t.tags[b]
		for equal := equalTags(tags, d); equal != 0; equal &= equal - 1 {
			if slot = b*bucketSlots + bits.TrailingZeros64(equal)/8; t.entries[slot].hasDigest(d) {
				return slot, true
			}
		}
		if taken := bits.OnesCount64(tags & takenBits); taken < bucketSlots {
			return b*bucketSlots + taken, false
		}
	}
}
