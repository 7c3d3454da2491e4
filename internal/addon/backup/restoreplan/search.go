package restoreplan

import (
	"slices"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/protocol/batch"
)

const (
	// lookaheadBytes is how far a search reads beyond a cut, to see whether the timestamps there agree with it.
	lookaheadBytes = 2 * backup.ChunkBytes
	// slackMs is how much older than its neighbours a record can be with a good clock, as after a producer's retry.
	slackMs = int64(5 * time.Second / time.Millisecond)
)

// progress describes the records of a log that stay.
type progress struct {
	backup.State
	// missing counts the searched offsets that have no record.
	missing int64
	// newestMs is the latest timestamp before the time.
	newestMs int64
	// endsEarly is set if the last batch is dated before it can have been written.
	endsEarly bool
}

// cut is the first record that is left out.
type cut struct {
	offset int64
	kept   *progress
	// isMisdated is set while only records with impossible timestamps support the cut.
	isMisdated bool
}

// search follows a log up to its first record of a time or later.
type search struct {
	progress // after all entries so far
	untilMs  int64
	// The points show that the searched records were written between sinceMs and latestMs.
	sinceMs, latestMs int64

	cut *cut // nil until it is found
	// keepsLate is set if a record stays although it is dated after the time.
	keepsLate bool
	// dropsEarly is set if a record is left out although it is dated before the time.
	dropsEarly bool
}

func (s *search) isOver(end int64) bool {
	return s.End >= end || (s.cut != nil && s.TotalBytes-s.cut.kept.TotalBytes > lookaheadBytes)
}

// result returns what stays.
func (s *search) result() progress {
	if s.cut != nil {
		return *s.cut.kept
	}
	return s.progress
}

func (s *search) scan(entry batch.Entry) error {
	s.missing += backup.CountMissing(entry, s.End)
	if s.cut != nil || entry.MaxTimestamp() >= s.untilMs {
		for r, err := range entry.Records(nil) {
			if err != nil {
				return err
			}
			if r.Offset >= s.End {
				s.visit(r.Offset, r.Timestamp)
			}
		}
	}
	if s.cut != nil && s.cut.kept == nil {
		rest, err := keepBefore(entry, s.cut.offset)
		if err != nil {
			return err
		}
		s.cut.kept = new(s.progress)
		s.cut.kept.Open = slices.Clone(s.Open)
		if rest != nil && rest.LastOffset() >= s.End {
			s.add(s.cut.kept, rest)
		}
	}
	s.add(&s.progress, entry)
	return nil
}

// visit passes over a record from a fast clock if a later record shows that the time had not come yet.
func (s *search) visit(offset, timestampMs int64) {
	isLate := timestampMs >= s.untilMs
	switch {
	case isLate && s.cut == nil:
		s.cut = &cut{offset: offset, isMisdated: timestampMs > s.latestMs}
	case s.cut == nil:
	case isLate:
		s.cut.isMisdated = s.cut.isMisdated && timestampMs > s.latestMs
	case s.cut.isMisdated && timestampMs >= s.sinceMs:
		s.cut = nil
		s.keepsLate = true
		s.dropsEarly = false
	case timestampMs < s.untilMs-slackMs:
		s.dropsEarly = true
	}
}

func (s *search) add(p *progress, entry batch.Entry) {
	p.Add(entry)
	if b, isBatch := entry.Batch(); isBatch && b.Count() == 0 {
		return
	}
	timestampMs := entry.MaxTimestamp()
	p.endsEarly = timestampMs < s.sinceMs-slackMs
	if timestampMs < s.untilMs {
		p.newestMs = max(p.newestMs, timestampMs)
	}
}

// keepBefore returns an entry without the records from an offset on, or nil if it has no others. A batch keeps its
// last offset, as after compaction.
func keepBefore(entry batch.Entry, offset int64) (batch.Entry, error) {
	filter := batch.Filter{Keep: func(r *batch.Record) bool { return r.Offset < offset }}
	filtered, err := filter.Apply(entry, nil)
	return filtered.Bytes, err
}
