package reader

import (
	"bytes"

	"weir/internal/common/base/vfs"
	"weir/internal/node/replication/wholelog"
)

// memoryFile presents batches from the store as a read-only file, so that responses treat both tiers alike.
type memoryFile struct {
	vfs.MemoryFile
	buffer *buffer // nil if the content is a copy
	held   int64
}

var _ wholelog.Cached = (*memoryFile)(nil)

// HeldBytes implements wholelog.Cached.
func (f *memoryFile) HeldBytes() int64 { return f.held }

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
