package backup

import (
	"strconv"
	"strings"

	"weir/internal/common/base/meaning"
)

// SourceFirst precedes the number that ends the cluster id of a restore which reads several points.
const SourceFirst = "-from-"

// ParseSource returns the number of the point that a restore serves under a cluster id, or 0 for any other id.
func ParseSource(clusterID string) int64 {
	rest, isPoint := strings.CutPrefix(clusterID, meaning.BackupSourcePrefix)
	digits, _, _ := strings.Cut(rest, "-")
	number, err := strconv.ParseInt(digits, 10, 64)
	if !isPoint || err != nil {
		return 0
	}
	return number
}

// Range is the points from First up to and including Last.
type Range struct{ First, Last int64 }

// ParseSourceRange returns the points that a restore may read. Last is what ParseSource returns.
func ParseSourceRange(clusterID string) Range {
	last := ParseSource(clusterID)
	_, digits, _ := strings.Cut(clusterID, SourceFirst)
	first, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		first = last
	}
	return Range{First: min(first, last), Last: last}
}

func (s Summary) isIn(r Range) bool { return r.First <= s.Number && s.Number <= r.Last }
