package journal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kbin"

	"weir/internal/common/protocol/uuid"
)

// A file is a header, and then blocks. A round writes one or more blocks. All numbers are big-endian.
//
//	header       magic, generation, salt, length of the generation before, number of the token, CRC
//	block        salt, CRC of the rest, length of the records, position of the round's first block, records
//	declaration  kind, id, folder, topic id, base offset of a segment, whether the folder is new
//	entry        kind, id of a declaration, position in the segment, durable end offset, bytes
//
// The salt is random for each generation, so neither older blocks nor the content of a record can pass for a block.
const (
	magic          = "WEIRJNL1"
	headerLen      = len(magic) + 8 + 8 + 8 + 8 + 4
	blockHeaderLen = 8 + 4 + 4 + 4
	// maxFraming is the most that a declaration, an entry and a block header add to the bytes of a run.
	maxFraming = 512
)

// A declaration is voided by overwriting its kind in place, which also withdraws all entries that refer to it, and
// needs no disk space. The CRC of its block is computed as if it were not void, so that stays valid.
const (
	kindDeclaration byte = 0x0f
	kindVoid        byte = 0x70
	kindEntry       byte = 0x33
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

type header struct {
	generation int64 // 0 in a file that is released
	salt       [8]byte
	before     int64 // the length of the other file when this generation began, which shows if that has lost its end
	token      int64 // see guard.go
}

func (h header) appendTo(b []byte) []byte {
	start := len(b)
	b = append(b, magic...)
	b = kbin.AppendInt64(b, h.generation)
	b = append(b, h.salt[:]...)
	b = kbin.AppendInt64(b, h.before)
	b = kbin.AppendInt64(b, h.token)
	return kbin.AppendUint32(b, checksum(b[start:]))
}

func decodeHeader(raw []byte) (h header, ok bool) {
	if len(raw) < headerLen {
		return header{}, false
	}
	r := kbin.Reader{Src: raw[len(magic):]}
	h.generation = r.Int64()
	copy(h.salt[:], r.Span(len(h.salt)))
	h.before = r.Int64()
	h.token = r.Int64()
	return h, bytes.Equal(h.appendTo(nil), raw[:headerLen])
}

// declaration names a segment, so that its entries need not.
type declaration struct {
	folder  string
	topicID uuid.UUID
	base    int64
	isNew   bool // the folder and its topic id may not be on disk
}

func (d declaration) appendTo(b []byte, id int32) []byte {
	b = append(b, kindDeclaration)
	b = kbin.AppendInt32(b, id)
	b = kbin.AppendString(b, d.folder)
	b = kbin.AppendUuid(b, d.topicID)
	b = kbin.AppendInt64(b, d.base)
	return kbin.AppendBool(b, d.isNew)
}

// entry holds batches of a segment. Without any, it says only that the log itself is synced up to end.
type entry struct {
	pos   int64
	end   int64
	bytes []byte
}

func (e entry) appendTo(b []byte, id int32) []byte {
	b = append(b, kindEntry)
	b = kbin.AppendInt32(b, id)
	b = kbin.AppendInt32(b, int32(e.pos))
	b = kbin.AppendInt64(b, e.end)
	return kbin.AppendBytes(b, e.bytes)
}

// sealBlock fills in the header of a block, for which its first bytes are reserved.
func sealBlock(block []byte, salt [8]byte, roundStart int64) {
	copy(block, salt[:])
	binary.BigEndian.PutUint32(block[12:], uint32(len(block)-blockHeaderLen))
	binary.BigEndian.PutUint32(block[16:], uint32(roundStart))
	binary.BigEndian.PutUint32(block[8:], checksum(block[12:]))
}

// segmentCopy is what a file holds of one segment.
type segmentCopy struct {
	declaration
	id      int32
	kindAt  int64
	entries []storedEntry
	source  *foundFile
}

// storedEntry is an entry whose bytes stay in the file.
type storedEntry struct {
	pos, end int64
	at, size int64 // of its bytes
}

// content is a decoded file.
type content struct {
	copies  []*segmentCopy // in the order of their declarations, without the void ones
	length  int64          // of the blocks before the first invalid one
	damaged bool           // a block is invalid, although a later round shows that it was synced

	lastRound int64   // where the last round of those blocks begins
	voidsAt   []int64 // the positions of the kinds that are void
}

// record is a declaration or an entry.
type record struct {
	kind byte
	id   int32
	declaration
	entry
	from, to int // its place in the block
}

// decodeFile reads the blocks of a live file. It searches for the salt, so it also finds the blocks after an invalid
// one. If one of those belongs to a later round, the invalid block had been synced, and the file is damaged. Otherwise
// it is the torn end of the last round. Decoding changes the void kinds in raw back to kindDeclaration.
func decodeFile(raw []byte, h header) content {
	c := content{length: int64(headerLen), lastRound: int64(headerLen)}
	byID := map[int32]*segmentCopy{}
	for pos := headerLen; ; {
		skip := bytes.Index(raw[pos:], h.salt[:])
		if skip < 0 {
			return c
		}
		pos += skip
		records, size, roundStart := decodeBlock(raw[pos:])
		if size == 0 {
			pos++
			continue
		}
		if int64(pos) == c.length {
			c.length += int64(size)
			c.lastRound = min(roundStart, int64(pos))
		}
		blockAt := int64(pos)
		pos += size
		c.damaged = c.damaged || roundStart > c.length
		if int64(pos) == c.length || c.damaged { // the others belong to a round that was torn
			c.add(records, blockAt, byID)
		}
	}
}

func (c *content) add(records []record, blockAt int64, byID map[int32]*segmentCopy) {
	for _, r := range records {
		switch s := byID[r.id]; {
		case r.kind == kindDeclaration:
			s = &segmentCopy{declaration: r.declaration, id: r.id, kindAt: blockAt + int64(r.from)}
			byID[r.id] = s
			c.copies = append(c.copies, s)
		case r.kind == kindVoid:
			c.voidsAt = append(c.voidsAt, blockAt+int64(r.from))
		case r.kind == kindEntry && s != nil:
			size := int64(len(r.bytes))
			s.entries = append(s.entries, storedEntry{r.pos, r.end, blockAt + int64(r.to) - size, size})
		}
	}
}

// decodeBlock returns a size of 0 unless raw begins with a valid block.
func decodeBlock(raw []byte) (records []record, size int, roundStart int64) {
	head := kbin.Reader{Src: raw[8:]}
	sum := head.Uint32()
	length := int(head.Int32())
	roundStart = int64(head.Uint32())
	r := kbin.Reader{Src: head.Span(length)}
	if !head.Ok() {
		return nil, 0, 0
	}
	size = blockHeaderLen + length
	for len(r.Src) > 0 {
		kind, from := &r.Src[0], size-len(r.Src)
		next := record{kind: byte(r.Int8()), id: r.Int32(), from: from}
		switch next.kind {
		case kindDeclaration, kindVoid:
			*kind = kindDeclaration
			next.declaration = declaration{folder: r.String(), topicID: r.Uuid(), base: r.Int64(), isNew: r.Bool()}
		case kindEntry:
			next.entry = entry{pos: int64(r.Uint32()), end: r.Int64(), bytes: r.Bytes()}
		default:
			return nil, 0, 0
		}
		next.to = size - len(r.Src)
		records = append(records, next)
	}
	if !r.Ok() || checksum(raw[12:size]) != sum {
		return nil, 0, 0
	}
	return records, size, roundStart
}
