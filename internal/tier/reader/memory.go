package reader

import (
	"bytes"
	"errors"
	"io/fs"

	"weir/internal/base/vfs"
)

// memoryFile presents batches from the store as a read-only file, so that responses treat both tiers alike.
type memoryFile struct {
	*bytes.Reader
	batches []byte
	buffer  *buffer // nil if batches is a copy
	held    int64
}

func (*memoryFile) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }
func (*memoryFile) Truncate(int64) error               { return errors.ErrUnsupported }
func (*memoryFile) Stat() (fs.FileInfo, error)         { return nil, errors.ErrUnsupported }
func (*memoryFile) Sync() error                        { return nil }
func (*memoryFile) Name() string                       { return "remote segment" }
func (*memoryFile) Stamp() (vfs.Stamp, bool)           { return vfs.Stamp{}, false }
func (*memoryFile) Cached(_, _ int64) bool             { return true }
func (*memoryFile) AdviseSequential()                  {}

func (f *memoryFile) Close() error {
	if f.buffer != nil {
		f.buffer.release()
	}
	return nil
}

// Bytes returns the content, which is valid until Close.
func (f *memoryFile) Bytes() []byte { return f.batches }

// newMemoryFile returns the selected batches. A small part of a piece is copied, so that it does not keep the piece
// in memory after its eviction.
func newMemoryFile(sel selection) *memoryFile {
	if size := int64(len(sel.batches)); size < sel.pieceSize/8 {
		own := bytes.Clone(sel.batches)
		return &memoryFile{Reader: bytes.NewReader(own), batches: own, held: size}
	}
	sel.buffer.retain()
	return &memoryFile{Reader: bytes.NewReader(sel.batches), batches: sel.batches, buffer: sel.buffer, held: sel.pieceSize}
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
