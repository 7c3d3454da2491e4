package layout

import (
	"encoding/binary"
	"math"
	"slices"
)

// Limits that bound the memory which one manifest can demand.
const (
	// MaxChunkBytes applies to compressed or encrypted chunks, which are read whole.
	MaxChunkBytes = 64 << 20
	// MaxChunks applies to compressed segments, whose manifests list every chunk.
	MaxChunks = 1 << 21
)

// Chunks says where each chunk of a log is in its object.
type Chunks struct {
	// LogBytes and ChunkBytes are sizes before compression and encryption.
	LogBytes, ChunkBytes int64

	stored, lastStored int64   // the sizes in a fixed index
	ends               []int64 // in a variable index
}

// FixedChunks describes a log whose chunks each grow by overhead.
func FixedChunks(logBytes, chunkBytes, overhead int64) Chunks {
	c := Chunks{LogBytes: logBytes, ChunkBytes: chunkBytes, stored: chunkBytes + overhead}
	if logBytes > 0 {
		c.lastStored = c.Plain(c.Count()-1) + overhead
	}
	return c
}

// VariableChunks describes a log whose chunks have the given sizes in the object.
func VariableChunks(logBytes, chunkBytes int64, sizes []int64) Chunks {
	c := Chunks{LogBytes: logBytes, ChunkBytes: chunkBytes, ends: make([]int64, len(sizes))}
	for i, size := range sizes {
		c.ends[i] = c.Start(int64(i)) + size
	}
	return c
}

// Count returns the number of chunks.
func (c *Chunks) Count() int64 { return (c.LogBytes + c.ChunkBytes - 1) / c.ChunkBytes }

// Plain returns the size of chunk i in the log.
func (c *Chunks) Plain(i int64) int64 { return min(c.ChunkBytes, c.LogBytes-i*c.ChunkBytes) }

// Start returns the position of chunk i in the object. Start(Count()) is the object's size.
func (c *Chunks) Start(i int64) int64 {
	switch {
	case i == 0:
		return 0
	case c.ends != nil:
		return c.ends[i-1]
	case i == c.Count():
		return (i-1)*c.stored + c.lastStored
	}
	return i * c.stored
}

// Memory returns the bytes that the index holds beyond its struct.
func (c *Chunks) Memory() int64 { return 8 * int64(len(c.ends)) }

// checkStored refuses a size that no compression or encryption of a chunk gives.
func (c *Chunks) checkStored(size int64) error {
	if plain := min(c.ChunkBytes, c.LogBytes); size < 1 || size > plain+plain/64+1024 {
		return corrupt("a chunk of at most %d bytes is said to take %d", plain, size)
	}
	return nil
}

// encodeSizes packs the sizes of a variable index.
func (c *Chunks) encodeSizes() []byte {
	sizes := make([]uint32, len(c.ends))
	for i := range sizes {
		sizes[i] = uint32(c.ends[i] - c.Start(int64(i)))
	}
	out := binary.BigEndian.AppendUint32(nil, uint32(len(sizes)))
	if len(sizes) == 0 {
		return out
	}
	if others := sizes[:len(sizes)-1]; len(others) > 0 {
		base, width := slices.Min(others), 1
		for spread := slices.Max(others) - base; spread > math.MaxUint8; spread >>= 8 {
			width++
		}
		out = append(binary.BigEndian.AppendUint32(out, base), byte(width))
		for _, size := range others {
			out = append(out, binary.BigEndian.AppendUint32(nil, size-base)[4-width:]...)
		}
	}
	return binary.BigEndian.AppendUint32(out, sizes[len(sizes)-1])
}

// decodeSizes reverses encodeSizes for the expected number of chunks.
func decodeSizes(b []byte, count int64) ([]int64, error) {
	take := func(n int) (v int64) {
		for _, digit := range b[:n] {
			v = v<<8 | int64(digit)
		}
		b = b[n:]
		return v
	}
	if len(b) < 4 || take(4) != count {
		return nil, corrupt("the chunk index does not list %d chunks", count)
	}
	var base, width int64
	if count > 1 && len(b) >= 5 {
		base, width = take(4), take(1)
	}
	if count > 1 && (width < 1 || width > 4) || int64(len(b)) != (count-1)*width+4*min(count, 1) {
		return nil, corrupt("the chunk index has the wrong length")
	}
	sizes := make([]int64, count)
	for i := range count - 1 {
		sizes[i] = base + take(int(width))
	}
	if count > 0 {
		sizes[count-1] = take(4)
	}
	return sizes, nil
}
