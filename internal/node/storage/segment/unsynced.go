package segment

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// unsynced is what a dead process wrote to a segment's files, and is not known to have synced. If the disk refused
// those writes, they are still readable, but no fsync stores them until they are written again. Its ranges are guarded
// by Segment.mu.
type unsynced struct {
	log, times byteRange
}

// MarkUnsynced makes the next flush rewrite the batches from a position on. It follows Recover.
func (s *Segment) MarkUnsynced(pos int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsynced.Store(&unsynced{log: byteRange{pos, s.Size()}})
}

// MarkRollUnsynced makes the next flush rewrite the entry that Deactivate adds to the time index.
func (s *Segment) MarkRollUnsynced() error {
	info, err := s.times.h.stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	last := max(0, info.Size()-int64(timeEntry.size()))
	s.unsynced.Store(&unsynced{times: byteRange{last, info.Size()}})
	s.times.h.dirty.Store(true)
	return nil
}

// HasUnsynced reports whether RewriteUnsynced has something to do.
func (s *Segment) HasUnsynced() bool { return s.unsynced.Load() != nil }

// RewriteUnsynced writes what MarkUnsynced has marked over itself, and syncs nothing. No byte changes, so a power
// cut or an error cannot harm what is on the disk already. After an error the next call continues.
func (s *Segment) RewriteUnsynced() error {
	u := s.unsynced.Load()
	if u == nil {
		return nil
	}
	if err := s.rewriteRecords(); err != nil {
		return err
	}
	if err := s.rewriteRange(&u.times, s.times.h.rewriteBytes); err != nil {
		return err
	}
	s.unsynced.Store(nil)
	return nil
}

// rewriteRecords is RewriteUnsynced without the indexes.
func (s *Segment) rewriteRecords() error {
	u := s.unsynced.Load()
	if u == nil {
		return nil
	}
	return s.rewriteRange(&u.log, func(r *byteRange, buf *[]byte) error {
		return s.keepAgeLocked(func() error { return s.rewriteBatches(r, buf) })
	})
}

// rewriteRange calls step until a range is empty. The lock keeps the file from changing during a step.
func (s *Segment) rewriteRange(r *byteRange, step func(r *byteRange, buf *[]byte) error) error {
	buf := s.buffers.getLarge()
	defer s.buffers.putLarge(buf)
	var err error
	for done := false; !done && err == nil; {
		s.mu.Lock()
		done = r.from >= r.to
		if !done {
			err = step(r, buf)
		}
		s.mu.Unlock()
	}
	return err
}

// rewriteBatches rewrites the first batches of a range, and takes them out of it. A batch that is no longer intact has
// left the page cache without reaching the disk, so it must never count as synced.
func (s *Segment) rewriteBatches(r *byteRange, buf *[]byte) error {
	raw, err := s.log.readFirst(*r, *buf)
	if err != nil {
		return err
	}
	size, _, err := batch.EntryLen(raw)
	if err == nil && size > len(*buf) && int64(size) <= r.to-r.from {
		*buf = slices.Grow((*buf)[:0], size)[:size]
		return nil // the next call reads the whole batch
	}
	n := MeasureIntact(raw)
	if n == 0 {
		const text = "%s has changed at position %d since its recovery: %w"
		return s.log.failSyncs(fmt.Errorf(text, s.log.pathNow(), r.from, vfs.ErrLostWrite))
	}
	return s.log.writeFirst(r, raw[:n])
}

// MeasureIntact returns the length of the whole batches with valid CRCs at the start of raw.
func MeasureIntact(raw []byte) (n int) {
	for {
		e, _, err := batch.NextEntry(raw[n:])
		if err != nil || !e.CheckCRC() {
			return n
		}
		n += e.Len()
	}
}

// rewriteBytes rewrites the first bytes of a range, and takes them out of it.
func (h *handle) rewriteBytes(r *byteRange, buf *[]byte) error {
	raw, err := h.readFirst(*r, *buf)
	if err != nil {
		return err
	}
	if len(raw) == 0 { // the file has been truncated
		r.to = r.from
		return nil
	}
	return h.writeFirst(r, raw)
}

// readFirst returns as much of a range as the file has and buf holds.
func (h *handle) readFirst(r byteRange, buf []byte) ([]byte, error) {
	f, err := h.acquire(false)
	if err != nil {
		return nil, err
	}
	defer f.Release()
	n, err := vfs.Region{File: f, Off: r.from, N: r.to - r.from}.ReadAt(buf, 0)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	return buf[:n], err
}

func (h *handle) writeFirst(r *byteRange, raw []byte) error {
	defer h.seg.forgetIntact() // the read may have loaded pages from the disk
	if err := h.writeAt(raw, r.from, false); err != nil {
		return err
	}
	r.from += int64(len(raw))
	return nil
}

// truncateUnsyncedLocked follows a truncation of the log file.
func (s *Segment) truncateUnsyncedLocked(size int64) {
	if u := s.unsynced.Load(); u != nil {
		u.log.to = min(u.log.to, size)
	}
}
