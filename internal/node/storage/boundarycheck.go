package storage

import "slices"

// expectsOtherEpoch reports whether a segment was written after a record of another leader epoch than was found.
func (ld *loader) expectsOtherEpoch(found boundary) bool {
	return slices.ContainsFunc(ld.l.boundaries.byBase[found.base], func(b boundary) bool {
		return b.contradicts(found)
	})
}

// epochsContradictBoundary reports whether an epoch begins with a segment, after another epoch than it should.
// Two histories can meet only where an epoch begins.
func (ld *loader) epochsContradictBoundary(v *view) bool {
	history := ld.l.epochs.History()
	for base := range ld.l.boundaries.byBase {
		if base <= v.localStart() || ld.l.boundaries.isSplicedLocked(base) {
			continue
		}
		before, _ := history.At(base - 1)
		first, _ := history.At(base)
		if before != first && ld.expectsOtherEpoch(boundary{base: base, epoch: before, first: first}) {
			return true
		}
	}
	return false
}

// splice is a segment whose boundary the last batch before it contradicts.
type splice struct {
	base     int64
	first    int32 // the epoch of its first batch
	previous int64 // the base offset of the segment with that batch
}

// followsOtherRecords compares a segment's boundary with the last batch that a scan has met before it.
func (ld *loader) followsOtherRecords(base int64, first int32, scan *epochScan) bool {
	mayBeCompacted := base <= ld.past.Cleaned || ld.past.Unlisted || ld.past.CheckpointLost
	if scan.held.epoch < 0 || scan.next < base && mayBeCompacted {
		return false
	}
	return ld.expectsOtherEpoch(boundary{base: base, epoch: scan.held.epoch, first: first})
}

// markSpliced stores what a scan has found. A single batch whose epoch is out of order is left to the repair.
func (ld *loader) markSpliced(found []splice, scan *epochScan) {
	for _, s := range found {
		if !slices.Contains(scan.odd, s.previous) {
			ld.l.boundaries.addLocked(boundary{base: s.base, epoch: spliced, first: s.first})
		}
	}
}
