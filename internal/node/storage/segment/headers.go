package segment

import (
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// Headers passes to visit the header of each batch from position from on that ends by position to. It reads no records and
// verifies nothing: it is for batches that a Check has covered.
// The header is valid only during the call.
func (s *Segment) Headers(from, to int64, visit func(header batch.Entry, pos, size int64)) error {
	f, err := s.log.acquire(false)
	if err != nil {
		return err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	w.cached = true
	for pos := from; ; {
		h, ok, err := w.header(pos, to)
		if err != nil || !ok {
			return err
		}
		visit(w.last, h.Pos, h.Size)
		if pos = h.End(); h.Size >= smallBuffer {
			w.stop = pos + batch.HeaderLen // reading ahead would hardly reach another header
		} else {
			w.stop = 0
		}
	}
}

// Sending part of a small batch costs less than finding where it begins.
const (
	minCutBytes   = 32 << 10
	maxCutHeaders = 8
)

// MeasureCut returns how many bytes at the end of a region belong to a batch that it cuts, if they are many and quickly found.
// Otherwise it returns 0. The region begins with a batch of firstSize bytes, which never counts.
func (s *Segment) MeasureCut(r vfs.Region, firstSize int64) int64 {
	if firstSize < minCutBytes {
		return 0
	}
	w := newWindow(s, r.File)
	defer w.free()
	pos, end := r.Off+firstSize, r.Off+r.N
	for n := 0; n < maxCutHeaders && end-pos >= minCutBytes; n++ {
		w.stop = pos + batch.HeaderLen
		h, whole, err := w.header(pos, end)
		if err != nil {
			return 0 // the region stays as it is, so its reader meets the same error
		}
		if !whole {
			return end - pos
		}
		pos = h.End()
	}
	return 0
}
