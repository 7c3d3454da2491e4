package audit

import (
	"fmt"
	"slices"
)

// Compare returns the ways in which a log differs from its past, by these rules:
//
//	finding        evidence                                        explained by
//	ShortTail      the checkpoints, the journal
//	Diverged       the committed epochs
//	MissingPrefix  the inventory                                   the log start
//	               leftover indexes                                also an interrupted deletion
//	               the listing, the epoch file                     also an epoch file that was shortened
//	Gap            the inventory                                   the log start
//	               leftover indexes                                also an interrupted compaction
//	               the listing, Contiguous                         also the cleaner's checkpoint
//	Surplus        segments that a clean shutdown did not leave
//	               segments that follow other records              the log start
func Compare(expected Expected, found Found) Findings {
	var all Findings
	rules := []func(*Expected, *Found) Findings{shortTail, diverged, missingPrefix, gaps, surplus, spliced}
	for _, rule := range rules {
		all = append(all, rule(&expected, &found)...)
	}
	return all
}

// NeedsEnds reports whether Compare looks at Segment.End, which takes a read of every segment. After an ordinary stop or
// crash it does not.
func NeedsEnds(expected Expected, found Found) bool {
	e, f := &expected, &found
	inside := slices.ContainsFunc(lost(e, f), func(base int64) bool { return base > f.first() })
	return inside || e.Contiguous || extended(e, f)
}

// CheckEpoch returns a finding if newest, the highest leader epoch that recovery found in a batch but not in the epoch file, is
// above the partition's current one. The CRC does not cover that field.
func CheckEpoch(newest Epoch, current int32) Findings {
	if newest.Epoch <= max(current, 0) {
		return nil
	}
	detail := fmt.Sprintf("a batch has leader epoch %d, but the partition has only reached %d", newest.Epoch, current)
	return Findings{{Kind: FutureEpoch, Offset: newest.StartOffset, End: newest.StartOffset + 1, Detail: detail}}
}

func shortTail(e *Expected, f *Found) Findings {
	// The high watermark of a running log may lie above what it has synced.
	was := max(e.RecoveryPoint, e.SyncedEnd)
	if e.Clean {
		was = max(was, e.HighWatermark)
	}
	if f.End >= was {
		return nil
	}
	detail := fmt.Sprintf("the log ends at offset %d instead of %d", f.End, was)
	return Findings{{Kind: ShortTail, Offset: f.End, End: was, Detail: detail}}
}

func diverged(e *Expected, f *Found) Findings {
	high := min(e.HighWatermark, f.End)
	agreed := max(agreedBelow(e.Committed, f.Epochs, high), e.LogStart, f.first())
	if len(e.Committed) == 0 || agreed >= high {
		return nil
	}
	detail := fmt.Sprintf("offsets %d to %d have other leader epochs than were committed", agreed, high-1)
	return Findings{{Kind: Diverged, Offset: agreed, End: high, Detail: detail}}
}

// agreedBelow returns the offset, at most high, below which two histories are equal. Two logs that have a record of the same
// epoch at the same offset are equal up to it.
func agreedBelow(committed, found []Epoch, high int64) int64 {
	for _, c := range slices.Backward(committed) {
		if i := slices.IndexFunc(found, func(e Epoch) bool { return e.Epoch == c.Epoch }); i >= 0 {
			end := high
			if i+1 < len(found) {
				end = min(end, found[i+1].StartOffset)
			}
			if end > found[i].StartOffset {
				return end
			}
		}
		high = min(high, c.StartOffset)
	}
	return 0
}

func missingPrefix(e *Expected, f *Found) Findings {
	if f.first() <= e.LogStart {
		return nil
	}
	bases := between(lost(e, f), 0, f.first())
	switch {
	case len(bases) > 0:
	case !e.Clean && f.End == f.first(): // the crash may have come while the log was restarted at a higher offset
	case e.Inventory == nil && f.epochsBeginBelow(f.first()-1): // an inventory would have named them
		found := missing(MissingPrefix, []int64{e.LogStart}, f.first())
		found[0].Inferred = true
		return found
	}
	return missing(MissingPrefix, bases, f.first())
}

// SettlePrefix judges the missing prefix of a tiered log whose first segment starts at localStart. If some of the offsets below
// that are remote, remoteEnd is the offset after the last of them. Remote offsets are no loss, and neither are those before
// them, which have expired. Offsets between the two tiers are.
func SettlePrefix(all Findings, remoteEnd int64, some bool, localStart int64) Findings {
	switch {
	case some && remoteEnd >= localStart:
		return slices.DeleteFunc(all, func(f Finding) bool { return f.Kind == MissingPrefix })
	case some && !all.Has(MissingPrefix):
		found := missing(MissingPrefix, []int64{remoteEnd}, localStart)
		found[0].Inferred = true
		return append(found, all...)
	}
	return all
}

// EmptySegments returns the gaps that empty closed segments hide in a log that was never compacted. A backup leaves one when
// it is copied over a replica that was emptied to start from remote storage.
func EmptySegments(e Expected, f Found) (all Findings) {
	for i, next := range f.Segments[1:] {
		if s := f.Segments[i]; s.Empty && e.Cleaned <= 0 && next.Base > e.LogStart {
			all = append(all, missing(Gap, []int64{s.Base}, next.Base)...)
		}
	}
	return all
}

func gaps(e *Expected, f *Found) Findings {
	if !NeedsEnds(*e, *f) {
		return nil
	}
	var all Findings
	named := lost(e, f)
	for i, s := range f.Segments[:len(f.Segments)-1] {
		next := f.Segments[i+1].Base
		if next <= max(s.End, e.LogStart) {
			continue
		}
		bases := between(named, s.End, next)
		if len(bases) == 0 && (e.Contiguous && next > e.Cleaned || endsAtShutdown(e, f, i)) {
			bases = []int64{s.End}
		}
		all = append(all, missing(Gap, bases, next)...)
	}
	return all
}

// endsAtShutdown reports whether a gap follows the segment in which a cleanly closed log ended. A backup that is copied over a
// directory leaves that: it restores the segment and keeps the later ones.
func endsAtShutdown(e *Expected, f *Found, i int) bool {
	return extended(e, f) && f.Segments[i].End == e.RecoveryPoint && f.Segments[i+1].Base > e.RecoveryPoint && e.RecoveryPoint > e.Cleaned
}

func surplus(e *Expected, f *Found) Findings {
	for i, s := range f.Segments[1:] {
		unknown := e.Clean && e.Inventory != nil && !s.Empty && s.Base >= e.RecoveryPoint && !slices.Contains(e.Inventory, s.Base)
		if unknown || endsAtShutdown(e, f, i) {
			detail := fmt.Sprintf("the segment at offset %d was not there at the clean shutdown, when the log ended at %d", s.Base, e.RecoveryPoint)
			return Findings{{Kind: Surplus, Offset: s.Base, End: f.End, Detail: detail}}
		}
	}
	return nil
}

func spliced(e *Expected, f *Found) Findings {
	var all Findings
	for _, base := range e.Spliced {
		if base > max(e.LogStart, f.first()) {
			detail := fmt.Sprintf("the segment at offset %d was written after other records than now precede it, "+
				"as when an old copy is put over a log", base)
			all = append(all, Finding{Kind: Surplus, Offset: base, End: f.End, Detail: detail})
		}
	}
	return all
}

// between returns the ascending offsets that are in [from, to).
func between(offsets []int64, from, to int64) []int64 {
	i, _ := slices.BinarySearch(offsets, from)
	j, _ := slices.BinarySearch(offsets, to)
	return offsets[i:j]
}

// missing returns one finding for each absent segment of a range that ends at end.
func missing(kind Kind, bases []int64, end int64) Findings {
	var all Findings
	for _, base := range bases {
		all = append(all, Finding{Kind: kind, Offset: base, End: end, Detail: fmt.Sprintf("the segment is missing (offsets %d to %d)", base, end-1)})
	}
	return all
}
