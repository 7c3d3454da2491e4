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
	held int64
}

func (*memoryFile) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }
func (*memoryFile) Truncate(int64) error               { return errors.ErrUnsupported }
func (*memoryFile) Stat() (fs.FileInfo, error)         { return nil, errors.ErrUnsupported }
func (*memoryFile) Sync() error                        { return nil }
func (*memoryFile) Close() error                       { return nil }
func (*memoryFile) Name() string                       { return "remote segment" }
func (*memoryFile) Stamp() (vfs.Stamp, bool)           { return vfs.Stamp{}, false }
func (*memoryFile) Cached(_, _ int64) bool             { return true }
func (*memoryFile) AdviseSequential()                  {}

// newRegion returns batches of a piece that takes pieceSize bytes. A small part is copied, so that it does not keep the piece
// in memory after its eviction.
func newRegion(batches []byte, pieceSize int64) vfs.Region {
	if int64(len(batches)) < pieceSize/4 {
		batches, pieceSize = bytes.Clone(batches), int64(len(batches))
	}
	return vfs.Region{File: vfs.NewShared(&memoryFile{bytes.NewReader(batches), pieceSize}), N: int64(len(batches))}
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
