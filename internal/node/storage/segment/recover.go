package segment

import (
	"errors"
	"fmt"
	"math"

	"weir/internal/common/base/vfs"
)

// TruncateTo removes every batch that holds offset or a later one, and their index entries, and returns how many bytes
// that were. The batch that holds offset goes whole.
func (s *Segment) TruncateTo(offset int64) (int64, error) {
	p, ok, err := s.Position(offset)
	if err != nil {
		return 0, err
	}
	if !ok {
		p.Pos = s.size.Load()
	}
	return s.TruncateAt(offset, p.Pos)
}

// TruncateAt is TruncateTo for a caller that knows how many bytes stay. It needs no intact header to find them.
func (s *Segment) TruncateAt(offset, size int64) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cuts.Add(1)
	s.forgetIntact()
	defer s.forgetIntact() // and what reads have verified meanwhile
	cut := s.size.Load() - size
	// Index entries first, then the size, then the bytes: a reader never follows an entry beyond the size.
	s.recent.forget()
	if err := s.truncateIndexes(offset, size); err != nil {
		return 0, err
	}
	s.size.Store(size)
	s.truncateUnsyncedLocked(size)
	s.MarkVerified(size, math.MaxInt64)
	if err := s.txns.truncate(offset); err != nil {
		return 0, err
	}
	if cut > 0 {
		if err := s.keepAgeLocked(func() error { return s.log.truncate(size) }); err != nil {
			return 0, err
		}
	}
	s.mu.sinceIndex = 0
	s.mu.torn = false
	s.mu.last = s.base - 1
	if size == 0 {
		s.first.Store(nil)
	}
	return cut, s.reloadLargest()
}

func (s *Segment) truncateIndexes(offset, size int64) error {
	offsets, err := s.offsets.load()
	if err != nil {
		return err
	}
	n, _, err := s.offsets.upTo(offsets, offset-1, byKey)
	if err != nil {
		return err
	}
	// Entries of old versions may name a later offset than that of the batch they lead to, but no later position.
	m, _, err := s.offsets.upTo(offsets, size-1, byValue)
	if err != nil {
		return err
	}
	if err := s.cutIndex(&s.offsets, min(n, m), func(e pair) bool { return e.key >= offset || e.value >= size }); err != nil {
		return err
	}
	times, err := s.times.load()
	if err != nil {
		return err
	}
	if n, _, err = s.times.upTo(times, offset-1, byValue); err != nil {
		return err
	}
	return s.cutIndex(&s.times, n, func(e pair) bool { return e.value >= offset })
}

// cutIndex keeps at most n entries. The search for n may have met a damaged entry, and appends rely on the last one.
func (s *Segment) cutIndex(x *sparse, n int, beyond func(pair) bool) error {
	for ; ; n-- {
		if err := x.keep(x.view.Load(), n); err != nil || n == 0 || !beyond(x.view.Load().last) {
			return err
		}
		s.bypass(x.corrupt("its entries are out of order"))
	}
}

// reloadLargest finds the largest timestamp after a truncation: the last index entry, or a batch behind it.
func (s *Segment) reloadLargest() error {
	v, err := s.times.load()
	if err != nil {
		return err
	}
	t := TimestampOffset{Timestamp: v.last.key, Offset: v.last.value}
	f, err := s.log.acquire(false)
	if err != nil {
		return err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	end := s.size.Load()
	start, err := s.offsets.floor(t.Offset)
	if err != nil {
		return err
	}
	if start, err = w.trusted(start, end); err != nil {
		return err
	}
	t, err = w.largestFrom(start.value, end, t)
	if before := s.largest.Load(); before != nil && errors.As(err, new(*CorruptError)) {
		// Damage hides the batches after it. A timestamp that is too large only delays retention.
		t.Timestamp, err = max(t.Timestamp, before.Timestamp), nil
	}
	if err == nil {
		s.largest.Store(&t)
	}
	return err
}

// ResetCreated sets the time from which the age of a segment without timestamps is reckoned; Kafka does so when a
// truncation empties the segment.
func (s *Segment) ResetCreated(nowMs int64) { s.created.Store(nowMs) }

// Recovered is the outcome of Recover.
type Recovered struct {
	Batches    int
	NextOffset int64 // behind the last good batch; the base offset when there is none
	Cut        int64 // bytes removed at the end
	Reason     error // why they were: a *CorruptError; nil when nothing was
}

// Recover reads the log file, checks every batch (length, magic, CRC, offsets that rise and are in the segment's
// range), cuts the file before the first that is broken, and makes the entries of both indexes anew. Those of the
// transaction index come from visit, which gets each good batch and calls AppendAborted. The Entry is only valid
// during the call. An error of visit, or of the disk, ends the recovery: it has to be run again.
//
// It begins at a mark, which the segment must match; see Matches. The zero mark is the start of the file.
// keep is called with the range of bytes that is about to be cut; its error prevents the cut.
//
// Nothing is synced: call MarkUnsynced and Flush.
func (s *Segment) Recover(mark Mark, keep func(from, to int64) error, visit func(Entry) error) (Recovered, error) {
	r, err := s.recoverBatches(mark, keep, visit)
	if err == nil {
		return r, nil
	}
	// The size has followed the batches. Left there, it would hide the rest of the file from the caller.
	info, statErr := s.log.stat()
	if statErr != nil {
		return r, statErr
	}
	s.size.Store(info.Size())
	return r, err
}

func (s *Segment) recoverBatches(
	mark Mark, keep func(from, to int64) error, visit func(Entry) error,
) (Recovered, error) {
	size, err := s.startRecovery(mark)
	if err != nil {
		return Recovered{}, err
	}
	r := Recovered{NextOffset: max(s.base, mark.Next)}
	f, err := s.log.acquire(false)
	if err != nil {
		return r, err
	}
	defer f.Release()
	w := newLargeWindow(s, f)
	defer w.free()
	pos, end := mark.Pos, min(size, math.MaxInt32)
	for {
		e, ok, err := w.entry(pos, end)
		if ok {
			err = s.checkRecovered(e, r.NextOffset)
		}
		var broken *CorruptError
		if errors.As(err, &broken) {
			r.Reason = err
			break
		}
		if err != nil {
			return r, err
		}
		if !ok {
			break
		}
		if err := s.takeRecovered(e); err != nil {
			return r, err
		}
		if err := visit(e); err != nil {
			return r, err
		}
		pos += int64(e.Len())
		r.Batches++
		r.NextOffset = e.LastOffset() + 1
	}
	r.Cut = size - pos
	if r.Cut > 0 && r.Reason == nil {
		r.Reason = &CorruptError{File: s.log.pathNow(), Pos: pos, Reason: fmt.Sprintf("the file ends within it, after %d bytes", r.Cut)}
	}
	if r.Cut > 0 {
		if err := keep(pos, size); err != nil {
			return r, err
		}
	}
	return r, s.endRecovery(pos, r)
}

// startRecovery goes back to a mark, and returns the size of the log file.
func (s *Segment) startRecovery(m Mark) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	info, err := s.log.stat()
	if err != nil {
		return 0, err
	}
	s.recent.forget()
	s.forgetIntact()
	s.unsynced.Store(nil)
	s.size.Store(m.Pos)
	// What the last process wrote may not be on disk yet, so the next Flush has to sync these bytes.
	s.log.dirty.Store(true)
	s.mu.sinceIndex = m.SinceIndex
	if m.Pos == 0 {
		m.Largest = TimestampOffset{Timestamp: -1, Offset: s.base}
	}
	s.largest.Store(new(m.Largest))
	s.first.Store(nil)
	return info.Size(), errors.Join(s.offsets.reset(m.Offsets), s.times.reset(m.Times), s.txns.reset(m.AbortedBytes))
}

// checkRecovered says why a batch that is whole cannot be the next one. The CRC does not cover the base offset, so a
// torn write can leave any number there.
func (s *Segment) checkRecovered(e Entry, next int64) error {
	if !e.CheckCRC() {
		return s.corruptLog(e.Pos, errors.New("the CRC is wrong"))
	}
	first, last := e.LastOffset(), e.LastOffset()
	if b, ok := e.Batch(); ok {
		first = b.BaseOffset()
	}
	if first < next || last < first || !s.inRange(last) {
		return s.corruptLog(e.Pos, fmt.Errorf("offsets %d to %d cannot follow %d in a segment from %d", first, last, next-1, s.base))
	}
	return nil
}

// takeRecovered raises the size over a good batch and indexes it.
func (s *Segment) takeRecovered(e Entry) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	// On a full disk the entries stay in memory: a log that does not open cannot delete anything.
	if err := errors.Join(s.offsets.spill(group), s.times.spill(group)); err != nil && !vfs.OutOfSpace(err) {
		return err
	}
	s.size.Store(e.Pos + int64(e.Len()))
	s.index(e.Entry, e.Pos, s.offsets.view.Load(), s.times.view.Load(), *s.largest.Load())
	s.mu.last = e.LastOffset()
	return nil
}

// endRecovery completes the time index and cuts the file.
func (s *Segment) endRecovery(size int64, r Recovered) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.torn = false
	s.mu.last = r.NextOffset - 1
	s.MarkVerified(s.size.Load(), math.MaxInt64) // what is appended from here on
	// As in Kafka, the time index ends with the largest timestamp, so that the next start finds it there.
	s.addTime(s.times.view.Load(), *s.largest.Load())
	if r.Cut == 0 {
		return nil
	}
	return s.keepAgeLocked(func() error { return s.log.cut(size) })
}

// SanityCheck looks for index files that are missing or broken: *CorruptIndexError, which Recover mends. Without deep
// it only looks at names and sizes and opens no file.
func (s *Segment) SanityCheck(deep bool) error {
	if err := s.offsets.check(deep, s.size.Load()); err != nil {
		return err
	}
	if err := s.times.check(deep, s.size.Load()); err != nil {
		return err
	}
	if err := s.txns.check(deep); err != nil {
		return err
	}
	if !deep {
		return nil
	}
	// The last offset entry has to lead to a batch.
	v, err := s.offsets.load()
	if err != nil {
		return err
	}
	f, err := s.log.acquire(false)
	if err != nil {
		return err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	return w.checkTail(v.last, s.size.Load())
}
