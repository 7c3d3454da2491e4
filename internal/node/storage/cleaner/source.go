package cleaner

import (
	"math"

	"weir/internal/node/storage/segment"
)

// source is a segment that a run reads, as it was before the run.
type source struct {
	seg        *segment.Segment
	base, end  int64 // end is the next segment's base offset
	modifiedMs int64
	// isLate means that only its arrival keeps it from expiring. A merge would renew that, again and again.
	isLate bool

	logBytes, offsetIndexBytes, timeIndexBytes int64
}

// mergeCount returns how many of the leading sources go into one new segment: at least one.
func mergeCount(sources []source, maxLogBytes, maxIndexBytes int64) int {
	var log, offsetIndex, timeIndex int64
	for i, s := range sources {
		log, offsetIndex, timeIndex = log+s.logBytes, offsetIndex+s.offsetIndexBytes, timeIndex+s.timeIndexBytes
		tooLarge := log > maxLogBytes || max(offsetIndex, timeIndex) > maxIndexBytes
		tooFar := s.logBytes > 0 && s.end-1-sources[0].base > math.MaxInt32
		if i > 0 && (tooLarge || tooFar || s.isLate || sources[0].isLate) {
			return i
		}
	}
	return len(sources)
}

// oldUntilMs returns the latest modification time at which a segment counts as old.
func oldUntilMs(sources []source, checkpoint, retentionMs int64) int64 {
	var until int64
	for _, s := range sources {
		if s.base < checkpoint {
			until = s.modifiedMs - retentionMs
		}
	}
	return until
}
