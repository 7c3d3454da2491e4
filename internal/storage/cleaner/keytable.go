package cleaner

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"math/bits"

	"weir/internal/base/rng"
)

// A keyTable stores a digest in place of each key, so two keys with one digest would supersede each other. The digest is
// SHA-256 of the key and a secret that changes with every run and never leaves the process. A client can therefore neither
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

// keyDigest identifies a key by the 127 bits in tag and rest, and by its bucket.
type keyDigest struct {
	bucket int
	tag    uint64
	rest   [15]byte
}

// keyEntry has only byte arrays, because an int64 would add padding.
type keyEntry struct {
	rest   [15]byte
	offset [8]byte
}

// keyTable knows the newest offset of a bounded number of keys. It is not safe for concurrent use.
type keyTable struct {
	tags    []uint64
	entries []keyEntry
	// Invariant: keys <= maxKeys < len(entries), so every search reaches a free slot.
	keys, maxKeys int

	secret [16]byte
	hasher hash.Hash
	sum    [sha256.Size]byte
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
	t.secret, t.hasher = rng.Secret(), sha256.New()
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
		t.tags[slot/bucketSlots] |= d.tag << (slot % bucketSlots * 8)
		t.entries[slot].rest = d.rest
		t.keys++
	}
	binary.LittleEndian.PutUint64(t.entries[slot].offset[:], uint64(offset))
}

// supersedes reports whether the key was learned at a higher offset.
func (t *keyTable) supersedes(key []byte, offset int64) bool {
	slot, known := t.search(t.digest(key))
	return known && int64(binary.LittleEndian.Uint64(t.entries[slot].offset[:])) > offset
}

func (t *keyTable) digest(key []byte) keyDigest {
	t.hasher.Reset()
	t.hasher.Write(t.secret[:])
	t.hasher.Write(key)
	sum := t.hasher.Sum(t.sum[:0])
	bucket, _ := bits.Mul64(binary.LittleEndian.Uint64(sum[16:]), uint64(len(t.tags)))
	return keyDigest{bucket: int(bucket), tag: uint64(sum[15] | 0x80), rest: [15]byte(sum)}
}

// search returns the slot that has a digest, or else the free one that it would get.
func (t *keyTable) search(d keyDigest) (slot int, known bool) {
	for b := d.bucket; ; b++ {
		if b == len(t.tags) {
			b = 0
		}
		// Equal tags leave a zero byte in diff. Adding 0x7f to the low bits of a byte sets its top bit unless they are all zero.
		tags := t.tags[b]
		diff := tags ^ d.tag*everyTag
		for equal := takenBits &^ (diff | (diff&^takenBits + ^takenBits)); equal != 0; equal &= equal - 1 {
			if slot = b*bucketSlots + bits.TrailingZeros64(equal)/8; t.entries[slot].rest == d.rest {
				return slot, true
			}
		}
		if taken := bits.OnesCount64(tags & takenBits); taken < bucketSlots {
			return b*bucketSlots + taken, false
		}
	}
}
