package salvage

import (
	"cmp"
	"slices"

	"weir/internal/common/base/meaning"
)

// ReportKey is the read-only broker key whose value is a Report in JSON. DescribeConfigs returns it only when it is requested by name.
const ReportKey meaning.Report[Report] = meaning.ReportTruncatedLogs

// maxReported keeps a report within the 32 KiB of a string in old protocol versions.
const maxReported = 20

// Report is what a broker says about its copies.
type Report struct {
	Total  int    `json:"total"`
	Copies []Copy `json:"copies"` // the worst losses first; may be fewer than Total

	Unread []string `json:"unread,omitempty"` // the stalled log directories, whose copies are left out
}

// NewReport summarises copies, which it reorders.
func NewReport(copies []Copy) Report {
	slices.SortStableFunc(copies, func(a, b Copy) int { return cmp.Or(cmp.Compare(b.Committed, a.Committed), b.Time.Compare(a.Time)) })
	return Report{Total: len(copies), Copies: copies[:min(len(copies), maxReported)]}
}

// DamageKey is the read-only broker key whose value is a DamageReport in JSON. It is returned as ReportKey is.
const DamageKey meaning.Report[DamageReport] = meaning.ReportDamagedLogs

// DamageReport is what a broker says about damage in its logs.
type DamageReport struct {
	Total    int              `json:"total"`    // segments that are not repaired yet
	Segments []DamagedSegment `json:"segments"` // those of leaders first; may be fewer than Total
	Repaired Report           `json:"repaired"` // the evidence, the newest first
	Strays   StrayReport      `json:"strays"`

	Unread []string `json:"unread,omitempty"` // the stalled log directories, which Repaired and Strays leave out
}

// DamagedSegment is the first damaged place in a segment.
type DamagedSegment struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	File      string `json:"file"`
	Offset    int64  `json:"offset"`
	Leads     bool   `json:"leads"`
	State     string `json:"state"` // why it is not repaired yet
	Postponed bool   `json:"-"`     // the whole log will be fetched again, after a pause
}

// NewDamageReport summarises segments and evidence, which it reorders.
func NewDamageReport(segments []DamagedSegment, evidence []Copy) DamageReport {
	const most = maxReported / 4 // the entries hold several paths
	slices.SortFunc(segments, func(a, b DamagedSegment) int {
		if a.Leads == b.Leads {
			return cmp.Compare(a.File, b.File)
		} else if a.Leads {
			return -1
		}
		return 1
	})
	r := DamageReport{Total: len(segments), Segments: segments[:min(len(segments), most)], Repaired: NewReport(evidence)}
	r.Repaired.Copies = r.Repaired.Copies[:min(len(evidence), most)]
	return r
}
