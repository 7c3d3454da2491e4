package storage

import (
	"errors"
	"maps"
	"os"
	"slices"
	"sync/atomic"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/segment"
)

// The audit finds records that went missing while the node was down.
//
// Recovery only makes the files consistent with each other. A log that lacks a segment, or that an older backup has replaced, is
// consistent too, and looks like the result of retention or compaction. If that replica stayed in the ISR and were elected,
// consumers would skip the hole, and the followers would delete their intact copies to match its start and end.
//
// So Open compares the recovered log with Evidence from outside its segments; package audit has the rules. A finding
// costs the broker its place in the ISRs and ELRs. One that fetching cannot resolve also keeps the replica from leading
// while another may be intact.
// A missing prefix is the exception to both, because the newest records are all there.
//
// A finding must not erase its own evidence, or a second restart would turn a damaged log into a healthy one. The
// inventory and the listing therefore still name a missing segment. Its indexes stay, and the stored log start stays
// below it.
// That ends when its offsets are deleted, truncated or found in remote storage, or with AcceptLoss.

// auditor owns the findings. Reading them takes no lock.
type auditor struct {
	start   *startState
	cleaned int64                       // the cleaner's checkpoint at Open
	result  atomic.Pointer[auditResult] // never nil after Open; replaced under the append lock
}

// Report is the result of a log's audit.
type Report struct {
	Findings audit.Findings
	// Damage is a *CorruptError that describes the permanent findings, or nil if there are none. Such a log must not be
	// replicated from while an intact replica may exist.
	Damage error
}

// Audit reports how the log differed from its past when it was opened, apart from records that have been deleted or truncated
// since. leaderEpoch is the partition's current one. It takes no lock and reads no file. A remote prefix counts as
// missing only after SettlePrefix.
func (l *Log) Audit(leaderEpoch int32) Report {
	mode := l.prefix.mode()
	r := Report{Findings: append(l.auditor.findings(), l.prefix.findings()...)}
	if mode == unsettled {
		r.Findings = slices.DeleteFunc(r.Findings, func(f audit.Finding) bool { return f.Kind == audit.MissingPrefix })
	}
	r.Findings = append(r.Findings, audit.CheckEpoch(l.auditor.result.Load().newestEpoch, leaderEpoch)...)
	if permanent := r.Findings.Permanent(); len(permanent) > 0 {
		at := permanent[0].Offset
		base := at
		if v := l.view.Load(); permanent[0].Kind == audit.FutureEpoch {
			base = v.segments[v.floor(at)].BaseOffset()
		}
		r.Damage = &CorruptError{Dir: l.Dir(), File: segment.Name(base, segment.ExtLog, ""), Offset: at, Err: errors.New(permanent.String())}
	}
	return r
}

// CountMissingSegments returns how many segments the audit has found to be gone.
func (l *Log) CountMissingSegments() int { return len(l.auditor.missingSegments()) }

// AcceptLoss makes what the log holds now the measure of later audits. Use it only if no repair is possible.
func (l *Log) AcceptLoss() error {
	l.mu.Lock()
	missing := l.auditor.missingSegments()
	l.auditor.result.Store(&auditResult{})
	l.boundaries.forgetSplicedLocked()
	if l.prefix.isGoneLocked() {
		l.raiseLogStartLocked(l.draft.localStart())
	}
	var err error
	for _, base := range missing {
		err = errors.Join(err, l.local.removeOrphanIndexes(&l.draft, base))
	}
	l.mu.Unlock()
	return errors.Join(diskError(l.Dir(), "open", err), l.producers.acceptLostBase())
}

// auditResult is what Open found. It is immutable.
type auditResult struct {
	findings    audit.Findings
	newestEpoch audit.Epoch // see audit.CheckEpoch
}

// findings returns the findings that a higher log start has not made irrelevant.
func (au *auditor) findings() audit.Findings {
	a, start := au.result.Load(), au.start.checkpoint.Load()
	if len(a.findings) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.findings), func(f audit.Finding) bool { return f.SegmentMissing() && f.End <= start })
}

// missingSegments returns the base offsets of lost segments. The evidence names them until the loss is accepted, so that the
// next start finds it again.
func (au *auditor) missingSegments() (bases []int64) {
	for _, f := range au.findings() {
		if f.SegmentMissing() {
			bases = append(bases, f.Offset)
		}
	}
	return bases
}

// provenMissing is missingSegments for the evidence of a running log. It leaves out an inferred prefix, which every
// tiered log has until Start, and which the next start infers again.
func (au *auditor) provenMissing() (bases []int64) {
	for _, f := range au.findings() {
		if f.SegmentMissing() && !f.Inferred {
			bases = append(bases, f.Offset)
		}
	}
	return bases
}

// reviseLocked replaces the findings. revise may change its argument.
func (au *auditor) reviseLocked(revise func(audit.Findings) audit.Findings) {
	a := au.result.Load()
	au.result.Store(&auditResult{findings: revise(slices.Clone(a.findings)), newestEpoch: a.newestEpoch})
}

// noteEmptySegmentsLocked adapts the findings of Open to a tiered topic. That is never compacted, so an empty segment hides a gap.
func (au *auditor) noteEmptySegmentsLocked(v *view) {
	gaps := audit.EmptySegments(audit.Expected{LogStart: v.logStart, Cleaned: au.cleaned}, v.describe())
	au.reviseLocked(func(all audit.Findings) audit.Findings { return append(all, gaps...) })
}

// forgetInferredLocked drops the findings that rest only on leader epochs below the first segment, which tiering explains.
func (au *auditor) forgetInferredLocked() {
	au.reviseLocked(func(all audit.Findings) audit.Findings {
		return slices.DeleteFunc(all, func(f audit.Finding) bool { return f.Inferred })
	})
}

// truncateLocked forgets the findings about offsets from end on, which a truncation removes.
func (au *auditor) truncateLocked(end int64) {
	a := au.result.Load()
	kept := auditResult{findings: slices.DeleteFunc(slices.Clone(a.findings), func(f audit.Finding) bool { return f.Offset >= end })}
	if a.newestEpoch.StartOffset < end {
		kept.newestEpoch = a.newestEpoch
	}
	au.result.Store(&kept)
}

// audit compares the recovered log with its past, and removes the leftover indexes that are no evidence of a loss.
func (ld *loader) audit(v *view) error {
	l, expected, found := ld.l, ld.expected(), ld.found(v)
	if audit.NeedsEnds(expected, found) {
		for i, s := range v.segments[:len(v.segments)-1] {
			end, err := s.OffsetAfter(s.Size())
			if _, damaged := corruptFile(err); damaged {
				l.health.suspect(s.BaseOffset()) // the repair decides about this segment
			} else if err != nil {
				return err
			}
			found.Segments[i].End = max(end, s.BaseOffset())
		}
	}
	findings := audit.Compare(expected, found)
	l.auditor.result.Store(&auditResult{findings: findings, newestEpoch: ld.recoveredEpoch})
	for _, base := range slices.Compact(ld.orphans) {
		if slices.ContainsFunc(findings, func(f audit.Finding) bool { return f.SegmentMissing() && f.Offset == base }) {
			continue
		}
		l.logger.Warn("removing an index without its log file", "partition", l.name, "file", segment.Name(base, segment.ExtLog, ""))
		if err := l.local.removeOrphanIndexes(v, base); err != nil {
			return err
		}
	}
	return ld.markGaps(findings)
}

// markGaps leaves an empty index where a segment is missing, as if only its log file had been removed. Unlike the inventory,
// that evidence takes no space, so it survives a full disk.
func (ld *loader) markGaps(findings audit.Findings) error {
	l := ld.l
	for _, f := range findings {
		if f.Kind != audit.Gap || slices.Contains(ld.orphans, f.Offset) || slices.ContainsFunc(ld.segments, startsAt(f.Offset)) {
			continue
		}
		file, err := l.fs.Open(segment.Path(ld.o.Dir, f.Offset, segment.ExtIndex, ""), os.O_WRONLY|os.O_CREATE,
			vfs.FileMode)
		if diskFull(err) {
			l.logger.Warn("cannot mark a missing segment; the next start may overlook it", "partition", l.name, "offset", f.Offset, "err", err)
			continue
		}
		if err != nil {
			return err
		}
		if err := errors.Join(file.Close(), syncError(l.fs.SyncDir(ld.o.Dir))); err != nil {
			return err
		}
	}
	return nil
}

func startsAt(base int64) func(*segment.Segment) bool {
	return func(s *segment.Segment) bool { return s.BaseOffset() == base }
}

func (ld *loader) expected() audit.Expected {
	past := ld.past
	e := audit.Expected{
		Clean: past.HadCleanShutdown && !past.Unlisted && !past.CheckpointLost, LogStart: past.LogStart, RecoveryPoint: past.RecoveryPoint,
		HighWatermark: past.HighWatermark, Cleaned: past.Cleaned, Committed: past.Committed, Indexed: ld.orphans, Listing: past.Listing,
		SyncedEnd:  max(past.SyncedEnd, ld.pointEnd),
		Contiguous: ld.keptGap && !ld.holes, Spliced: ld.l.boundaries.listSplicedLocked(),
	}
	if ld.keptGap && ld.compactionRuledOut() {
		e.Contiguous, e.Cleaned = true, min(past.Cleaned, past.RecoveryPoint)
	}
	if past.Inventory != nil {
		e.Inventory = append([]int64{}, past.Inventory.Segments...)
	}
	return e
}

func (ld *loader) found(v *view) audit.Found {
	f := v.describe()
	f.Epochs, f.EpochFile, f.Retiring = ld.l.epochs.History(), ld.firstEpoch, slices.Sorted(maps.Keys(ld.retiring))
	return f
}

func (v *view) describe() audit.Found {
	f := audit.Found{End: v.logEnd}
	for _, s := range v.segments {
		f.Segments = append(f.Segments, audit.Segment{Base: s.BaseOffset(), Empty: s.Size() == 0})
	}
	return f
}
