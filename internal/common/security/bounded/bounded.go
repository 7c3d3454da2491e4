// Package bounded reads whole files and streams up to a limit, so that a wrong path or URL in a setting cannot use up the memory.
package bounded

import (
	"fmt"
	"io"
	"os"
)

// Read returns all of r, or an error if that is more than limit bytes.
func Read(r io.Reader, limit int) ([]byte, error) { return read(r, "the content", limit) }

// ReadFile returns a file's content, or an error if that is more than limit bytes. Every error names the file.
func ReadFile(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	return read(f, path, limit)
}

func read(r io.Reader, name string, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(data) > limit {
		return nil, fmt.Errorf("%s is larger than the limit of %d bytes", name, limit)
	}
	return data, nil
}
