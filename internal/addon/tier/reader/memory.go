package reader

import (
	"bytes"

	"weir/internal/common/base/vfs"
)

// memoryFile presents batches from the store as a read-only file, so that responses treat both tiers alike.
type memoryFile struct {
	vfs.MemoryFile
	buffer *buffer // nil if the content is a copy
	held   int64
}

func (f *memoryFile) Close() error {
	if f.buffer != nil {
		f.buffer.release()
	}
	return nil
}

// newMemoryFile returns the selected batches. A small part of a piece is copied, so that it does not keep the piece
// in memory after its eviction.
func newMemoryFile(sel selection) *memoryFile {
	const name = "remote segment"
	if size := int64(len(sel.batches)); size < sel.pieceSize/8 {
		own := bytes.Clone(sel.batches)
		return &memoryFile{MemoryFile: vfs.NewMemoryFile(name, own), held: size}
	}
	sel.buffer.retain()
	return &memoryFile{MemoryFile: vfs.NewMemoryFile(name, sel.batches), buffer: sel.buffer, held: sel.pieceSize}
}

// Held returns the memory that the regions of a read keep alive, which is 0 for a local read. The caller charges it to its
// response: a client that stops reading then holds its own memory, and never the cache's.
func Held(regions []vfs.Region) (bytes int64) {
	for _, r := range regions {
		if f, ok := r.File.File().(*memoryFile); ok {
			bytes += f.held
		}
	}
	return bytes
}
