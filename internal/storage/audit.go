package storage

import (
	"errors"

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

// Audit reports how the log differed from its past when it was opened. leaderEpoch is the partition's current one.
// It takes no lock and reads no file.
func (l *Log) Audit(leaderEpoch int32) Report {
	var r Report
	var corrupt *CorruptError
	if errors.As(l.MissingSegments(), &corrupt) {
		r.Findings = append(r.Findings, audit.Finding{Kind: audit.Gap, Offset: corrupt.Offset, Detail: corrupt.Err.Error()})
	}
	if l.LostOldestSegments() {
		r.Findings = append(r.Findings, audit.Finding{Kind: audit.MissingHead, Offset: l.StoredLogStart(), Detail: "the oldest segments are missing"})
	}
	if errors.As(l.CheckRecoveredEpoch(leaderEpoch), &corrupt) {
		r.Findings = append(r.Findings, audit.Finding{Kind: audit.FutureEpoch, Offset: corrupt.Offset, Detail: corrupt.Err.Error()})
	}
	if permanent := r.Findings.Permanent(); len(permanent) > 0 {
		at := permanent[0].Offset
		r.Damage = &CorruptError{Dir: l.Dir(), File: segment.Name(at, segment.ExtLog, ""), Offset: at, Err: errors.New(permanent.String())}
	}
	return r
}

// AcceptLoss makes what the log holds now the measure of later audits. It is for the only usable copy of a partition
// whose topic is not tiered.
func (l *Log) AcceptLoss() error {
	l.ConfirmLocal()
	return l.AcceptMissingSegments()
}
