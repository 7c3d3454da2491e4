package storage

import (
	"encoding/binary"
	"hash/crc32"
	"io"

	"weir/internal/common/protocol/batch"
)

// Positions in a batch's header.
const (
	headerLength     = 8
	headerAttributes = 21 // the CRC covers the bytes from here on
)

// findIntactBatch returns the position and base offset of the first batch with a valid CRC in the bytes [from, to) of a
// damaged file; the position is -1 if there is none.
func findIntactBatch(f io.ReaderAt, from, to int64) (pos, base int64, err error) {
	// Each candidate costs a checksum, and record values may be full of them. Beyond this many the next one is believed.
	const maxCandidates = 64
	buf, candidates := make([]byte, min(to-from, 1<<20)), 0
	for ; to-from >= batch.HeaderLen; from += int64(len(buf) - batch.HeaderLen + 1) {
		buf = buf[:min(int64(len(buf)), to-from)]
		if n, err := f.ReadAt(buf, from); n < len(buf) {
			return -1, 0, err
		}
		for i := 0; i+batch.HeaderLen <= len(buf); i++ {
			header, at := batch.Batch(buf[i:]), from+int64(i)
			size, plausible := plausibleBatch(header, to-at)
			if !plausible {
				continue
			}
			sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
			if _, err := io.Copy(sum, io.NewSectionReader(f, at+headerAttributes, size-headerAttributes)); err != nil {
				return -1, 0, err
			}
			if candidates++; candidates > maxCandidates || sum.Sum32() == header.CRC() {
				return at, header.BaseOffset(), nil
			}
		}
	}
	return -1, 0, nil
}

// plausibleBatch reports whether header may begin a batch of at most room bytes, and returns its size.
func plausibleBatch(header batch.Batch, room int64) (size int64, ok bool) {
	if header.Magic() != 2 {
		return 0, false
	}
	size = batch.OverheadLen + int64(binary.BigEndian.Uint32(header[headerLength:]))
	span, count := int64(uint32(header.LastOffsetDelta()))+1, int64(uint32(header.Count()))
	return size, size >= batch.HeaderLen && size <= room && count <= span && header[headerAttributes] == 0
}
