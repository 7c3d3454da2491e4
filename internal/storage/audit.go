package storage

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"

	"weir/internal/storage/audit"
	"weir/internal/storage/segment"
)

// Report is the result of a log's audit.
type Report struct {
	Findings audit.Findings
	// Damage is a *CorruptError that describes the permanent findings, or nil if there are none. Such a log must not be
	// replicated from while an intact replica may exist.
	Damage error
}

// Audit reports how the log differed from its past when it was opened, apart from records that have been deleted or truncated
// since. leaderEpoch is the partition's current one. It takes no lock and reads no file. The head of a tiered log counts as
// missing only after SettleHead.
func (l *Log) Audit(leaderEpoch int32) Report {
	unsettled := l.view.Load().tiering == headUnsettled
	r := Report{Findings: append(l.openFindings(), l.headStateFindings()...)}
	if unsettled {
		r.Findings = slices.DeleteFunc(r.Findings, func(f audit.Finding) bool { return f.Kind == audit.MissingHead })
	}
	if a := l.audited.Load(); a != nil {
		r.Findings = append(r.Findings, audit.CheckEpoch(a.newestEpoch, leaderEpoch)...)
	}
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

// AcceptLoss makes what the log holds now the measure of later audits. It is for the only usable copy of a partition.
func (l *Log) AcceptLoss() error {
	l.mu.Lock()
	missing := l.missingSegments()
	l.audited.Store(nil)
	l.acceptMissingHeadLocked()
	l.recordExtentLocked()
	var err error
	for _, base := range missing {
		err = errors.Join(err, l.removeOrphanIndexes(&l.mu.view, base))
	}
	l.mu.Unlock()
	l.ConfirmLocal()
	return errors.Join(diskError(l.Dir(), "open", err), l.acceptLostHeadState())
}

// auditResult is what Open found. It is immutable.
type auditResult struct {
	findings    audit.Findings
	newestEpoch audit.Epoch // see audit.CheckEpoch
}

// openFindings returns the findings that a higher log start has not made irrelevant.
func (l *Log) openFindings() audit.Findings {
	a := l.audited.Load()
	if a == nil || len(a.findings) == 0 {
		return nil
	}
	start := l.StoredLogStart()
	return slices.DeleteFunc(slices.Clone(a.findings), func(f audit.Finding) bool { return f.SegmentMissing() && f.End <= start })
}

// missingSegments returns the base offsets of lost segments. The evidence names them until the loss is accepted, so that the
// next start finds it again.
func (l *Log) missingSegments() (bases []int64) {
	for _, f := range l.openFindings() {
		if f.SegmentMissing() {
			bases = append(bases, f.Offset)
		}
	}
	return bases
}

// reviseFindingsLocked replaces the findings. revise may change its argument.
func (l *Log) reviseFindingsLocked(revise func(audit.Findings) audit.Findings) {
	var result auditResult
	a := l.audited.Load()
	if a != nil {
		result = *a
	}
	if result.findings = revise(slices.Clone(result.findings)); a != nil || len(result.findings) > 0 {
		l.audited.Store(&result)
	}
}

// truncateFindingsLocked forgets the findings about offsets from end on, which a truncation removes.
func (l *Log) truncateFindingsLocked(end int64) {
	a := l.audited.Load()
	if a == nil {
		return
	}
	kept := auditResult{findings: slices.DeleteFunc(slices.Clone(a.findings), func(f audit.Finding) bool { return f.Offset >= end })}
	if a.newestEpoch.StartOffset < end {
		kept.newestEpoch = a.newestEpoch
	}
	l.audited.Store(&kept)
}

// removeOrphanIndexes removes the index files with this base offset, unless they belong to a segment of v.
func (l *Log) removeOrphanIndexes(v *view, base int64) error {
	if v.segments[v.floor(base)].BaseOffset() == base {
		return nil
	}
	for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex} {
		if err := l.fs.Remove(segment.Path(l.Dir(), base, ext, "")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// audit compares the recovered log with its past, and removes the leftover indexes that are no evidence of a loss.
func (ld *loader) audit(v *view) (audit.Findings, error) {
	l, expected, found := ld.l, ld.expected(), ld.found(v)
	if audit.NeedsEnds(expected, found) {
		for i, s := range v.segments[:len(v.segments)-1] {
			end, err := s.OffsetAfter(s.Size())
			if _, damaged := corruptFile(err); damaged {
				l.suspect(s.BaseOffset()) // the repair decides about this segment
			} else if err != nil {
				return nil, err
			}
			found.Segments[i].End = max(end, s.BaseOffset())
		}
	}
	findings := audit.Compare(expected, found)
	l.mu.ifTiered = audit.EmptySegments(expected, found)
	if len(findings) > 0 || l.recoveredEpoch.Epoch > 0 {
		l.audited.Store(&auditResult{findings: findings, newestEpoch: audit.Epoch(l.recoveredEpoch)})
	}
	for _, base := range slices.Compact(ld.orphans) {
		if slices.ContainsFunc(findings, func(f audit.Finding) bool { return f.SegmentMissing() && f.Offset == base }) {
			continue
		}
		l.logger.Warn("removing an index without its log file", "partition", l.name, "file", segment.Name(base, segment.ExtLog, ""))
		if err := l.removeOrphanIndexes(v, base); err != nil {
			return nil, err
		}
	}
	return findings, ld.markGaps(findings)
}

// markGaps leaves an empty index where a segment is missing, as if only its log file had been removed. Unlike the inventory,
// that evidence takes no space, so it survives a full disk.
func (ld *loader) markGaps(findings audit.Findings) error {
	l := ld.l
	for _, f := range findings {
		if f.Kind != audit.Gap || slices.Contains(ld.orphans, f.Offset) || slices.ContainsFunc(ld.segments, startsAt(f.Offset)) {
			continue
		}
		file, err := l.fs.Open(segment.Path(ld.o.Dir, f.Offset, segment.ExtIndex, ""), os.O_WRONLY|os.O_CREATE, 0o644)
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
	o := ld.o
	e := audit.Expected{
		Clean: o.HadCleanShutdown && !o.Unlisted && !o.CheckpointLost, LogStart: o.LogStart, RecoveryPoint: o.RecoveryPoint,
		HighWatermark: o.HighWatermark, Cleaned: o.Cleaned, Committed: o.Committed, Indexed: ld.orphans, Listing: o.Listing,
		Recorded: ld.recorded, Contiguous: ld.keptGap && !ld.holes,
	}
	if ld.keptGap && ld.compactionRuledOut() {
		e.Contiguous, e.Cleaned = true, min(o.Cleaned, o.RecoveryPoint)
	}
	if o.Inventory != nil {
		e.Inventory = append([]int64{}, o.Inventory.Segments...)
	}
	return e
}

func (ld *loader) found(v *view) audit.Found {
	f := audit.Found{End: v.logEnd, EpochFile: ld.firstEpoch, Retiring: slices.Sorted(maps.Keys(ld.retiring))}
	for _, s := range v.segments {
		f.Segments = append(f.Segments, audit.Segment{Base: s.BaseOffset(), Empty: s.Size() == 0})
	}
	for _, e := range ld.l.epochs.History() {
		f.Epochs = append(f.Epochs, audit.Epoch(e))
	}
	return f
}
