package salvage

import (
	"cmp"
	"slices"
)

// ReportKey is the read-only broker key whose value is a Report in JSON. DescribeConfigs returns it only when it is requested by name.
const ReportKey = "weir.truncated.logs"

// maxReported keeps a report within the 32 KiB of a string in old protocol versions.
const maxReported = 20

// Report is what a broker says about its copies.
type Report struct {
	Total  int    `json:"total"`
	Copies []Copy `json:"copies"` // the worst losses first; may be fewer than Total
}

// NewReport summarises copies, which it reorders.
func NewReport(copies []Copy) Report {
	slices.SortStableFunc(copies, func(a, b Copy) int { return cmp.Or(cmp.Compare(b.Committed, a.Committed), b.Time.Compare(a.Time)) })
	return Report{Total: len(copies), Copies: copies[:min(len(copies), maxReported)]}
}
