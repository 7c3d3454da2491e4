package storage

import (
	"path/filepath"
	"slices"

	"weir/internal/storage/checkpoint"
)

// Listing names the closed segments that a running log had at some moment. After a crash it is the only evidence of a segment
// that was removed together with its indexes. It is withdrawn before the log deletes any of them; see Options.Deleting.
type Listing struct {
	Segments []int64 // base offsets
	Cleaned  int64   // the cleaner's checkpoint at that moment
}

// ClosedSegments returns the ascending base offsets of the segments before the active one, with missing ones and without
// empty ones. It takes no lock.
func (l *Log) ClosedSegments() []int64 {
	var bases []int64
	if missing := l.missing.Load(); missing != nil {
		bases = slices.Clone(*missing)
	}
	v := l.view.Load()
	for _, s := range v.segments[:len(v.segments)-1] {
		if s.Size() > 0 {
			bases = append(bases, s.BaseOffset())
		}
	}
	slices.Sort(bases)
	return bases
}

// listedButAbsent returns the listed segments that have no log file. Apache Kafka may have used the log since, and withdraws
// no listing, so segments that its retention or compaction would explain are left out.
func (ld *loader) listedButAbsent() []int64 {
	listing, v := ld.o.Listing, view{segments: ld.segments}
	if len(v.segments) == 0 {
		return nil
	}
	first := v.segments[0].BaseOffset()
	lostOldest := len(listing.Segments) > 0 && listing.Segments[0] < first && ld.epochsBeginBelow(first)
	compacted := int64(0)
	if ld.o.Cleaned != listing.Cleaned {
		compacted = ld.o.Cleaned
	}
	for base := range ld.retiring { // an unfinished compaction came this far
		compacted = max(compacted, base)
	}
	return slices.DeleteFunc(slices.Clone(listing.Segments), func(base int64) bool {
		if base < first {
			return !lostOldest
		}
		return base < compacted || v.segments[v.floor(base)].BaseOffset() == base
	})
}

// epochsBeginBelow reports whether the epoch file, which retention shortens, reaches below offset.
func (ld *loader) epochsBeginBelow(offset int64) bool {
	entries, err := checkpoint.ReadEpochs(ld.l.fs, filepath.Join(ld.o.Dir, checkpoint.LeaderEpochFile))
	return err == nil && len(entries) > 0 && entries[0].StartOffset < offset-1 // loadEpochs reports the error
}
