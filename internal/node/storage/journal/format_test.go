package journal

import (
	"bytes"
	"slices"
	"testing"
)

var testHeader = header{generation: 1, salt: [8]byte{1, 2, 3, 4, 5, 6, 7, 8}}

// appendBlock adds a valid block around any records.
func appendBlock(file, records []byte, roundStart int) []byte {
	block := append(make([]byte, blockHeaderLen), records...)
	sealBlock(block, testHeader.salt, int64(roundStart))
	return append(file, block...)
}

func encodeCopy(id int32, content string) []byte {
	records := declaration{folder: "t-0", base: int64(id)}.appendTo(nil, id)
	return entry{end: 1, bytes: []byte(content)}.appendTo(records, id)
}

func TestTornRoundAndDamage(t *testing.T) {
	first := appendBlock(testHeader.appendTo(nil), encodeCopy(1, "one"), headerLen)
	second := appendBlock(slices.Clone(first), encodeCopy(2, "two"), len(first))
	for name, c := range map[string]struct {
		lastRoundStart int
		wantCopies     int
		wantDamaged    bool
	}{
		"the invalid block is of the last round": {len(first), 1, false},
		"a round has followed it":                {len(second), 2, true},
	} {
		raw := appendBlock(slices.Clone(second), encodeCopy(3, "three"), c.lastRoundStart)
		raw[len(second)-1]++
		got := decodeFile(raw, testHeader)
		if len(got.copies) != c.wantCopies || got.damaged != c.wantDamaged || got.length != int64(len(first)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// FuzzDecodeFile gives the decoder a valid block, a block of any records with a valid CRC, and then any bytes.
func FuzzDecodeFile(f *testing.F) {
	first := appendBlock(testHeader.appendTo(nil), encodeCopy(1, "one"), headerLen)
	f.Add(encodeCopy(2, "two"), []byte{})
	f.Add(encodeCopy(1, "again")[:30], appendBlock(nil, encodeCopy(3, "three"), 1<<20))
	f.Add([]byte{kindVoid}, testHeader.salt[:])
	f.Add([]byte{}, first)
	f.Fuzz(func(t *testing.T, records, rest []byte) {
		if h, ok := decodeHeader(rest); ok && !bytes.HasPrefix(rest, h.appendTo(nil)) {
			t.Errorf("the header %+v is not the one in %x", h, rest)
		}
		raw := append(appendBlock(slices.Clone(first), records, len(first)), rest...)
		c := decodeFile(raw, testHeader)
		if c.length < int64(len(first)) || c.length > int64(len(raw)) {
			t.Fatalf("%d of %d bytes are valid", c.length, len(raw))
		}
		if len(c.copies) == 0 || len(c.copies[0].entries) == 0 {
			t.Fatalf("later bytes have hidden the first block: %+v", c)
		}
		if e := c.copies[0].entries[0]; string(raw[e.at:e.at+e.size]) != "one" {
			t.Fatalf("the first entry is %+v", e)
		}
	})
}
