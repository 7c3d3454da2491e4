package segment

import (
	"fmt"
)

// CheckGap is for a segment that has no record from one offset up to another. Compaction leaves such gaps, but it
// rewrites the indexes: an index entry within the gap shows that the log file has lost its end, or that its last batch has a
// wrong offset. Neither indexes nor base offsets have checksums, so an entry counts unless the batches refute it.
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
	indexed := int64(-1)
	if offsets.entries(offsetEntry) > 0 {
		indexed = offsets.last.key
	}
	// A position within the file refutes nothing: older Kafka indexes the last offset of an append at its first batch.
	damaged := lostMarker || inGap(indexed)
	if !damaged && times.entries(timeEntry) > 0 && inGap(times.last.value) {
		largest, err := s.scanLargest(0, s.size.Load(), TimestampOffset{Timestamp: -1, Offset: s.base})
		if err != nil {
			return err
		}
		// The entry is for the first batch with its timestamp. A later batch or the offset index confirms that batch's offset.
		if last := from - 1; largest.Timestamp == times.last.key && (largest.Offset < last || indexed == last) {
			s.bypass(s.times.corrupt("its last entry names the wrong offset"))
			return nil
		}
		damaged = true
	}
	if damaged {
		s.forgetIntact()
		reason := fmt.Sprintf("the file ends before offset %d, but its indexes reach further", from)
		return &CorruptError{File: s.log.pathNow(), Pos: s.size.Load(), Reason: reason, EndsEarly: true}
	}
	return nil
}
