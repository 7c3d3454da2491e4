package vfs

import (
	"bytes"
	"errors"
	"io/fs"
)

// MemoryFile is a read-only File whose content is in memory, so that a Region can refer to it.
type MemoryFile interface {
	File
	// Bytes returns the content without copying it.
	Bytes() []byte
}

// NewMemoryFile returns a file that uses content without copying it. The name appears in errors.
func NewMemoryFile(name string, content []byte) MemoryFile {
	return &memoryFile{Reader: bytes.NewReader(content), name: name, content: content}
}

type memoryFile struct {
	*bytes.Reader
	name    string
	content []byte
}

func (f *memoryFile) Bytes() []byte                    { return f.content }
func (f *memoryFile) Name() string                     { return f.name }
func (*memoryFile) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }
func (*memoryFile) Truncate(int64) error               { return errors.ErrUnsupported }
func (*memoryFile) Stat() (fs.FileInfo, error)         { return nil, errors.ErrUnsupported }
func (*memoryFile) Sync() error                        { return nil }
func (*memoryFile) StartWriteback(int64) error         { return nil }
func (*memoryFile) Close() error                       { return nil }
func (*memoryFile) Stamp() (Stamp, bool)               { return Stamp{}, false }
func (*memoryFile) Cached(_, _ int64) bool             { return true }
func (*memoryFile) AdviseSequential()                  {}
func (*memoryFile) AdviseUncached(bool) bool           { return false }
