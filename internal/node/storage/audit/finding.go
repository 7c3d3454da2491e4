// Package audit compares what a log holds with what it is known to have held. It is a pure core.
package audit

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is a way in which a log differs from its past.
type Kind string

// The kinds of findings.
const (
	// ShortTail means that the log ends earlier than it did.
	ShortTail Kind = "short tail"
	// Diverged means that the log has other records below its high watermark than were committed.
	Diverged Kind = "diverged"
	// MissingPrefix means that the oldest segments are gone, although no deletion explains it. For a tiered log see SettlePrefix.
	MissingPrefix Kind = "missing head"
	// PrefixState means that a tiered log has lost the producer state of the records that it has left to remote storage.
	PrefixState Kind = "missing producer state"
	// Gap means that records are missing between two segments, although compaction does not explain it.
	Gap Kind = "gap"
	// Surplus means that the log holds more than it can have held: files of two different times were mixed.
	Surplus Kind = "more than expected"
	// FutureEpoch means that a batch has a leader epoch that the partition has not reached.
	FutureEpoch Kind = "future leader epoch"
)

// Finding is one difference between a log and its past.
type Finding struct {
	Kind        Kind
	Offset, End int64 // the range that differs; End is exclusive
	Detail      string
	// Inferred means that only the leader epoch file or the remote segments show a missing prefix, as after a removal on purpose.
	Inferred bool
}

// SegmentMissing reports whether Offset is the base offset of a segment that is gone.
func (f Finding) SegmentMissing() bool { return f.Kind == MissingPrefix || f.Kind == Gap }

// Findings are the results of an audit.
type Findings []Finding

// Has reports whether there is a finding of this kind.
func (f Findings) Has(kind Kind) bool {
	return slices.ContainsFunc(f, func(one Finding) bool { return one.Kind == kind })
}

// OnlyPrefix reports whether the oldest segments are missing, and that explains all findings.
func (f Findings) OnlyPrefix() bool {
	return len(f) > 0 && !slices.ContainsFunc(f, func(one Finding) bool { return one.Kind != MissingPrefix })
}

// AffectsTail reports whether the newest records may be missing. A missing prefix says nothing about those.
func (f Findings) AffectsTail() bool { return len(f) > 0 && !f.OnlyPrefix() }

// Permanent returns the findings that following a leader does not resolve. Fetching only changes the end of a log.
func (f Findings) Permanent() Findings {
	return slices.DeleteFunc(slices.Clone(f), func(one Finding) bool { return one.Kind == ShortTail || one.Kind == Diverged })
}

// String describes the first few findings.
func (f Findings) String() string {
	const most = 3
	var parts []string
	for _, one := range f[:min(len(f), most)] {
		parts = append(parts, fmt.Sprintf("%s: %s", one.Kind, one.Detail))
	}
	if len(f) > most {
		parts = append(parts, fmt.Sprintf("%d more", len(f)-most))
	}
	return strings.Join(parts, "; ")
}
