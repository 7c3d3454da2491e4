package audit

import (
	"cmp"
	"slices"

	"weir/internal/node/storage/epoch"
)

// Epoch is a leader epoch and the offset at which it begins.
type Epoch = epoch.Entry

// Listing names the closed segments that a running log had at some moment. After a crash it is the only evidence of a segment
// that was removed together with its indexes. Weir withdraws it before it deletes any of them; Apache Kafka does not.
type Listing struct {
	Segments []int64 // base offsets
	Cleaned  int64   // the cleaner's checkpoint at that moment
}

// Expected is what is known about a log's past. A zero field is no evidence.
type Expected struct {
	// Clean means that the log was closed cleanly, so that RecoveryPoint was its end.
	Clean bool

	// From the checkpoints.
	LogStart, RecoveryPoint, HighWatermark, Cleaned int64
	// Committed are the last leader epochs below HighWatermark, in ascending order.
	Committed []Epoch
	// Inventory are the base offsets of the segments that held records at the clean shutdown; nil if it is unknown.
	Inventory []int64
	// Indexed are the base offsets of index files that have no log file.
	Indexed []int64
	// Spliced are the base offsets of segments that were written after other records than now precede them.
	Spliced []int64
	// Listing is the last one before a crash.
	Listing Listing
	// SyncedEnd is an offset below which the journal or a resume point knows that the records were on disk.
	SyncedEnd int64
	// Contiguous means that nothing above Cleaned is known to have been compacted, and that a power cut may have left gaps.
	Contiguous bool
}

// Segment is one segment of a log.
type Segment struct {
	Base  int64
	Empty bool
	// End is the offset after its last batch. It is needed only if NeedsEnds says so, and never for the last segment.
	End int64
}

// Found is what a log holds after recovery.
type Found struct {
	Segments []Segment // ascending; at least one
	End      int64
	Epochs   []Epoch
	// EpochFile is the first entry of the leader epoch file before recovery, or nil. Deletion moves it up to the offset
	// before the log start.
	EpochFile *Epoch
	// Retiring are the base offsets of files whose deletion or compaction was interrupted.
	Retiring []int64
}

func (f *Found) first() int64 { return f.Segments[0].Base }

func (f *Found) last() Segment { return f.Segments[len(f.Segments)-1] }

// absent returns, in ascending order, those of the named segments that the log does not have before its last one.
func absent(f *Found, named []int64) []int64 {
	gone := slices.DeleteFunc(slices.Clone(named), func(base int64) bool {
		_, present := slices.BinarySearchFunc(f.Segments, base, func(s Segment, base int64) int { return cmp.Compare(s.Base, base) })
		return present || base >= f.last().Base
	})
	slices.Sort(gone)
	return slices.Compact(gone)
}

// lost returns the absent segments that no retention or compaction explains, not even Apache Kafka's since the listing.
func lost(e *Expected, f *Found) []int64 {
	compacted := int64(0)
	if e.Cleaned != e.Listing.Cleaned {
		compacted = e.Cleaned
	}
	for _, base := range f.Retiring { // an unfinished compaction came this far
		compacted = max(compacted, base)
	}
	listed := slices.DeleteFunc(slices.Clone(e.Listing.Segments), func(base int64) bool {
		if base < f.first() {
			return !f.epochsBeginBelow(f.first()) || slices.Contains(f.Retiring, base)
		}
		return base < compacted || mayHaveLeft(e, f, base)
	})
	indexed := slices.DeleteFunc(slices.Clone(e.Indexed), func(base int64) bool {
		if base < f.first() { // compaction keeps the first segment's name, and also leaves retiring files under it
			return slices.Contains(f.Retiring, base) && !f.epochsBeginBelow(f.first())
		}
		return mayHaveLeft(e, f, base)
	})
	return absent(f, slices.Concat(e.Inventory, indexed, listed))
}

// mayHaveLeft reports whether a crash explains a missing inner segment: it was not flushed, or was being replaced.
func mayHaveLeft(e *Expected, f *Found, base int64) bool {
	return base >= e.RecoveryPoint || slices.Contains(f.Retiring, base)
}

// epochsBeginBelow reports whether the leader epoch file reaches below an offset. Apache Kafka shortens it to the first segment
// when it deletes. Weir keeps one more offset, but has stored the log start by then.
func (f *Found) epochsBeginBelow(offset int64) bool {
	return f.EpochFile != nil && f.EpochFile.StartOffset < offset
}

// extended reports whether a cleanly closed log has a segment that begins above its end of that time.
func extended(e *Expected, f *Found) bool { return e.Clean && f.last().Base > e.RecoveryPoint }
