package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// unverified tracks the bytes that were in the log file at Open and whose transactions no read has compared with the
// transaction indexes since. That can mean a long search for their markers, so it is done once.
type unverified struct {
	end    atomic.Int64 // of the last range
	mu     sync.Mutex
	ranges []byteRange // ascending, at batch boundaries
}

type byteRange struct{ from, to int64 }

// maxRanges bounds the memory that scattered reads cost. Beyond it some bytes are checked again.
const maxRanges = 64

// Unverified returns the first position between from and to that has not been verified.
func (s *Segment) Unverified(from, to int64) (int64, bool) {
	u := &s.unverified
	if from >= u.end.Load() {
		return 0, false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, r := range u.ranges {
		if r.to > from && r.from < to {
			return max(from, r.from), true
		}
	}
	return 0, false
}

// MarkVerified records that the batches between two positions are intact.
func (s *Segment) MarkVerified(from, to int64) {
	u := &s.unverified
	u.mu.Lock()
	defer u.mu.Unlock()
	var left []byteRange
	for _, r := range u.ranges {
		left = append(left, byteRange{r.from, min(r.to, from)}, byteRange{max(r.from, to), r.to})
	}
	left = slices.DeleteFunc(left, func(r byteRange) bool { return r.from >= r.to })
	if len(left) > maxRanges {
		return
	}
	u.ranges = left
	if len(left) == 0 {
		u.end.Store(0)
	} else {
		u.end.Store(left[len(left)-1].to)
	}
}

// errCutBatch is a batch that reaches beyond the segment's size, which always lies between two batches.
var errCutBatch = errors.New("the file ends within it")

// errShortFile is a log file that has become shorter than the segment.
var errShortFile = errors.New("the file has been cut")

// Successor is what the start of the next batch says. Epoch is -1 if there is none or it has no epoch.
type Successor struct {
	Offset int64
	Epoch  int32
}

// Verify checks the batch at position from and those after it that end by position to, and passes each to visit. It returns the
// end of the last intact one, also with an error. The CRC does not cover the base offset, so a batch must continue its
// predecessor or end before its successor begins, and must end below nextOffset.
func (s *Segment) Verify(from, to, nextOffset int64, visit func(Entry, Successor) error) (int64, error) {
	f, err := s.log.acquire(false)
	if err != nil {
		return from, err
	}
	defer f.Release()
	w := newLargeWindow(s, f)
	defer w.free()
	w.stop = to + prefixLen
	pos, size, next := from, s.size.Load(), s.base
	for pos < to {
		h, ok, err := w.header(pos, size)
		if err == nil && !ok {
			err = s.corruptLog(pos, errCutBatch)
		}
		if err != nil || h.End() > to && pos > from {
			return pos, err
		}
		e, after, err := w.checked(h, next, size)
		if err != nil {
			return pos, err
		}
		limit := nextOffset
		if continues := h.BaseOffset == next && (pos == 0 || pos > from); !continues {
			limit = min(limit, after.Offset)
		}
		if h.LastOffset >= limit {
			return pos, s.corruptLog(pos, fmt.Errorf("it ends with offset %d, and offset %d follows", h.LastOffset, limit))
		}
		if err := visit(e, after); err != nil {
			if _, damaged := errors.AsType[*CorruptError](err); damaged {
				s.forgetIntact()
			}
			return pos, err
		}
		pos, next = h.End(), h.LastOffset+1
	}
	return pos, nil
}

// checked reads the batch whose header was read last, and checks its CRC and that it begins at offset next or later.
func (w *window) checked(h Position, next, size int64) (Entry, Successor, error) {
	after := Successor{Offset: math.MaxInt64, Epoch: -1}
	if b, ok := w.last.Batch(); ok && h.Size > keepBuffer {
		if err := w.checkInPieces(h, b.CRC()); err != nil {
			return Entry{}, after, err
		}
	}
	raw, err := w.bytes(h.Pos, int(min(h.Size+prefixLen, size-h.Pos)), size)
	if err != nil {
		return Entry{}, after, err
	}
	if prefix := raw[h.Size:]; len(prefix) == prefixLen {
		after.Offset = int64(binary.BigEndian.Uint64(prefix))
		if prefix[prefixLen-1] == 2 { // the magic, which follows the epoch
			after.Epoch = int32(binary.BigEndian.Uint32(prefix[prefixLen-5:]))
		}
	}
	e := Entry{Entry: raw[:h.Size], Pos: h.Pos}
	return e, after, w.seg.checkRecovered(e, next)
}

// checkInPieces checks the CRC of a large batch v2, so that a damaged length does not decide how much memory a read takes.
func (w *window) checkInPieces(h Position, want uint32) error {
	table, sum := crc32.MakeTable(crc32.Castagnoli), uint32(0)
	for pos := h.Pos + prefixLen + crc32.Size; pos < h.End(); pos += largeBuffer {
		piece, err := w.bytes(pos, int(min(largeBuffer, h.End()-pos)), h.End())
		if err != nil {
			return err
		}
		sum = crc32.Update(sum, table, piece)
	}
	if sum != want {
		return w.seg.corruptLog(h.Pos, errors.New("the CRC is wrong"))
	}
	return nil
}

// IndexedBefore returns the position of the last indexed batch that ends below offset, or 0.
func (s *Segment) IndexedBefore(offset int64) (int64, error) {
	from, err := s.offsets.floor(offset - 1)
	if err != nil {
		return 0, err
	}
	f, err := s.log.acquire(false)
	if err != nil {
		return 0, err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	from, err = w.trusted(from, s.size.Load())
	return from.value, err
}

// trusted returns an offset index entry if it leads to its batch, and otherwise the segment's start.
func (w *window) trusted(from pair, end int64) (pair, error) {
	err := w.lead(from, end)
	if err != nil && errors.As(err, new(*CorruptIndexError)) {
		w.seg.bypass(err)
		return offsetEntry.none(w.seg.base), nil
	}
	return from, err
}

// bypass reports, once, that the log file is scanned in place of an index.
func (s *Segment) bypass(err error) {
	if !s.bypassed.Swap(true) && s.badIndex != nil {
		s.badIndex(err)
	}
}

// IndexBypassed reports whether an index was found not to match the log file.
func (s *Segment) IndexBypassed() bool { return s.bypassed.Load() }

// timeEntryHolds reports whether the batch that a time index entry names has that timestamp.
func (w *window) timeEntryHolds(entry pair) (bool, error) {
	if entry == timeEntry.none(w.seg.base) {
		return true, nil
	}
	p, ok, err := w.seg.position(w.file, entry.value)
	if ok {
		_, ok, err = w.header(p.Pos, p.End())
	}
	return ok && w.last.MaxTimestamp() == entry.key, err
}

// largestFrom returns the larger of t and the timestamps of the batches from pos on.
func (w *window) largestFrom(pos, end int64, t TimestampOffset) (TimestampOffset, error) {
	for {
		p, ok, err := w.header(pos, end)
		if err == nil && !ok && pos < end {
			err = w.seg.corruptLog(pos, errCutBatch)
		}
		if err != nil || !ok {
			return t, err
		}
		if ts := w.last.MaxTimestamp(); ts > t.Timestamp {
			t = TimestampOffset{Timestamp: ts, Offset: p.LastOffset}
		}
		pos = p.End()
	}
}

// confirmLargest returns the segment's largest timestamp. Retention deletes by it and the time index has no checksum,
// so its last entry counts only if the batch that it names agrees and the segment's last batches are not newer.
func (s *Segment) confirmLargest(entry pair) (TimestampOffset, error) {
	claimed := TimestampOffset{Timestamp: entry.key, Offset: entry.value}
	offsets, err := s.offsets.load()
	end := s.size.Load()
	if err != nil || end == 0 {
		return claimed, err
	}
	f, err := s.log.acquire(false)
	if err != nil {
		return claimed, err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	holds, err := w.timeEntryHolds(entry)
	if err != nil {
		return claimed, err
	}
	tail, err := w.trusted(offsets.last, end)
	if err != nil {
		return claimed, err
	}
	if t, err := w.largestFrom(tail.value, end, claimed); err != nil || holds && t == claimed {
		return t, err
	}
	s.bypass(s.times.corrupt("its last entry is not the largest timestamp"))
	return w.largestFrom(0, end, TimestampOffset{Timestamp: -1, Offset: s.base})
}

// checkTail checks that the file ends with a whole batch and that no index entry lies beyond it. Appends rely on both.
func (w *window) checkTail(from pair, end int64) error {
	s := w.seg
	if err := w.lead(from, end); err != nil {
		return err
	}
	last := s.base
	for pos := from.value; pos < end; {
		h, ok, err := w.header(pos, end)
		if err != nil {
			return err
		}
		if !ok {
			return s.offsets.corrupt("it leads to an incomplete batch at position %d of %s", pos, s.LogPath())
		}
		last, pos = h.LastOffset, h.End()
	}
	txns, err := s.txns.load()
	if err != nil {
		return err
	}
	times, err := s.times.load()
	switch {
	case err != nil:
		return err
	case txns.last.LastOffset > last:
		return s.txns.corrupt(fmt.Sprintf("offset %d is beyond the log file", txns.last.LastOffset))
	case from.key > last:
		return s.offsets.corrupt("offset %d is beyond the log file", from.key)
	case times.last.value > last || end == 0 && times.entries(timeEntry) > 0:
		return s.times.corrupt("offset %d is beyond the log file", times.last.value)
	}
	return nil
}
