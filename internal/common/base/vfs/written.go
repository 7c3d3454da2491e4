package vfs

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
)

// ErrLostWrite means that a file no longer holds what was written to it.
var ErrLostWrite = errors.New("a write has not reached the disk")

// maxSpan bounds what Written.Truncate has to read.
const maxSpan = 4 << 20

// Written has the checksums of a file's unsynced writes, so that the file can be closed before it is synced.
//
// Linux keeps the error of a background write in the file's inode, and may evict the inode once the file is closed. A
// later fsync then succeeds. But the cached pages go with the inode, so a read then shows what the disk really holds.
// A failed write therefore cannot pass both Check and an fsync through the same open file.
//
// The zero value is empty. It is not safe for concurrent use.
type Written struct{ spans []span }

type span struct {
	from, to int64
	sum      uint32
}

// Add notes a successful write. If it overlaps an earlier one, it must have the same bytes there.
func (w *Written) Add(p []byte, off int64) {
	s := w.extend(off, int64(len(p)))
	s.sum = crc32.Update(s.sum, castagnoli, p)
}

// AddSummed is Add for n bytes whose CRC-32C is known. It takes about as long as Add does for 4 KiB.
func (w *Written) AddSummed(sum uint32, off, n int64) {
	s := w.extend(off, n)
	s.sum = joinCRCs(s.sum, sum, n)
}

// extend returns the span that now ends with n bytes at off. Its sum still lacks them.
func (w *Written) extend(off, n int64) *span {
	last := len(w.spans) - 1
	if last < 0 || w.spans[last].to != off || off-w.spans[last].from >= maxSpan {
		w.spans = append(w.spans, span{from: off, to: off})
		last++
	}
	s := &w.spans[last]
	s.to += n
	return s
}

// Check reads the writes back. It returns ErrLostWrite if f holds something else.
func (w *Written) Check(f File) error {
	for _, s := range w.spans {
		if err := s.check(f); err != nil {
			return err
		}
	}
	return nil
}

// Truncate forgets the writes from size on, before f is cut there. It has to read those that reach across the cut, and
// returns ErrLostWrite if they have changed. It has forgotten them all the same.
func (w *Written) Truncate(f File, size int64) error {
	var lost error
	for i, s := range w.spans {
		if s.from >= size || s.to <= size {
			continue
		}
		sum, err := sumRange(f, s.from, size)
		if err == nil {
			err = s.check(f) // afterwards, so that the new sum cannot be of bytes that were lost in between
		}
		if errors.Is(err, ErrLostWrite) {
			lost = err
		} else if err != nil {
			return err
		}
		w.spans[i] = span{s.from, size, sum}
	}
	w.spans = slices.DeleteFunc(w.spans, func(s span) bool { return s.from >= size })
	return lost
}

func (s span) check(f File) error {
	sum, err := sumRange(f, s.from, s.to)
	if err == nil && sum != s.sum {
		return fmt.Errorf("%w: %s has changed between positions %d and %d", ErrLostWrite, f.Name(), s.from, s.to)
	}
	return err
}

// sumRange returns the checksum of as much of a range as the file has.
func sumRange(f File, from, to int64) (uint32, error) {
	sum := crc32.New(castagnoli)
	buf := make([]byte, min(to-from+1, 128<<10))
	_, err := io.CopyBuffer(sum, io.NewSectionReader(f, from, to-from), buf)
	return sum.Sum32(), err
}
