package storage

import (
	"slices"

	"weir/internal/storage/audit"
)

// Listing names the closed segments of a running log. It is withdrawn before the log deletes any of them; see Options.Deleting.
type Listing = audit.Listing

// ClosedSegments returns the ascending base offsets of the segments before the active one, with missing ones and without
// empty ones. It takes no lock.
func (l *Log) ClosedSegments() []int64 {
	bases, v := l.missingSegments(), l.view.Load()
	for _, s := range v.segments[:len(v.segments)-1] {
		if s.Size() > 0 {
			bases = append(bases, s.BaseOffset())
		}
	}
	slices.Sort(bases)
	return bases
}
