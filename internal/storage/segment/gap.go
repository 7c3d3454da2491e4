package segment

import (
	"fmt"
)

// CheckGap is for a segment that has no record from one offset up to another. Compaction leaves such gaps, but it
// rewrites the indexes: an index entry within the gap shows that the log file has lost its end, or that its last batch has a
// wrong offset. No checksum covers either side, so the entry counts unless other evidence rules out both.
func (s *Segment) CheckGap(from, to int64) error {
	if from >= to {
		return nil
	}
	offsets, err := s.offsets.load()
	if err != nil {
		return err
	}
	times, err := s.times.load()
	if err != nil {
		return err
	}
	txns, err := s.txns.load()
	if err != nil {
		return err
	}
	inGap := func(offset int64) bool { return offset >= from && offset < to }
	// Two fields must name the marker, so that one damaged field does not put the blame on the log file.
	lostMarker := txns.last.LastStableOffset == txns.last.LastOffset+1 && inGap(txns.last.LastOffset)
	byOffset, byTime := int64(-1), int64(-1) // the last offset in each index
	if offsets.entries(offsetEntry) > 0 {
		byOffset = offsets.last.key
	}
	if times.entries(timeEntry) > 0 {
		byTime = times.last.value
	}
	last := from - 1
	damaged := lostMarker || inGap(byOffset) && (offsets.last.value >= s.size.Load() || byTime != last)
	if !damaged && inGap(byTime) {
		// The entry is for the first batch with the largest timestamp.
		largest, err := s.scanLargest()
		if err != nil {
			return err
		}
		damaged = largest.Timestamp != times.last.key || largest.Offset == last && byOffset != last
	}
	if damaged {
		return s.corruptLog(s.size.Load(), fmt.Errorf("the file ends before offset %d, but its indexes reach further", from))
	}
	return nil
}

// scanLargest finds the largest timestamp without the indexes.
func (s *Segment) scanLargest() (TimestampOffset, error) {
	largest := TimestampOffset{Timestamp: -1, Offset: s.base}
	f, err := s.log.acquire(false)
	if err != nil {
		return largest, err
	}
	defer f.Release()
	w := newWindow(s, f)
	defer w.free()
	return w.largestFrom(0, s.size.Load(), largest)
}
