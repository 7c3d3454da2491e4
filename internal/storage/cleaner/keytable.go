package cleaner

import (
	"encoding/binary"
	"math/bits"

	"github.com/dchest/siphash"

	"weir/internal/base/rng"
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
	// Invariant: keys <= maxKeys < len(entries), so every search reaches a free slot.
	keys, maxKeys int
	secret        [16]byte
}

// prepare empties the table for a run that learns at most the given number of records. It takes up to budget bytes, rounded up
// to a whole bucket, and fills them to the share load.
func (t *keyTable) prepare(budget int64, load float64, records int64) {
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
	t.secret = rng.Secret()
}

// full reports whether learning must end.
func (t *keyTable) full() bool { return t.keys == t.maxKeys }

// occupancy returns the share of the slots that are taken.
func (t *keyTable) occupancy() float64 { return float64(t.keys) / float64(len(t.entries)) }

// learn makes offset the newest of a key. The table must not be full.
func (t *keyTable) learn(key []byte, offset int64) {
	d := t.digest(key)
	slot, known := t.search(d)
	if !known {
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

// search returns the slot that has a digest, or else the free one that it would get.
func (t *keyTable) search(d keyDigest) (slot int, known bool) {
	home, _ := bits.Mul64(d.high, uint64(len(t.tags)))
	for b := int(home); ; b++ {
		if b == len(t.tags) {
			b = 0
		}
		// Equal tags leave a zero byte in diff. Adding 0x7f to the low bits of a byte sets its top bit unless they are all zero.
		tags := t.tags[b]
		diff := tags ^ d.tag()*everyTag
		for equal := takenBits &^ (diff | (diff&^takenBits + ^takenBits)); equal != 0; equal &= equal - 1 {
			if slot = b*bucketSlots + bits.TrailingZeros64(equal)/8; t.entries[slot].hasDigest(d) {
				return slot, true
			}
		}
		if taken := bits.OnesCount64(tags & takenBits); taken < bucketSlots {
			return b*bucketSlots + taken, false
		}
	}
}
