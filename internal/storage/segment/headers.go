package segment

import "weir/internal/protocol/batch"

// Headers passes to visit the header of each batch from position from on that ends by position to. It reads no records and
// verifies nothing: it is for batches that were just appended or that a Check has covered.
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
