package doctor

import (
	"fmt"
	"slices"

	"weir/internal/ops/cli"
)

// unreadDirs names the log directories that a broker has left out of its reports. It is only advice, because a
// healthy disk can be that busy for a moment.
func unreadDirs(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		paths := slices.Concat(b.Truncated.Unread, b.Damage.Unread)
		slices.Sort(paths)
		for _, path := range slices.Compact(paths) {
			out = append(out, Finding{
				Severity: Advice,
				Title:    fmt.Sprintf("log directory %s of broker %d was too slow to check", cli.Quote(path), b.ID),
				Why:      "this report may lack its truncated records, repairs and stray folders",
				Cures:    []Cure{{What: "run the doctor again, and check the disk if this finding stays"}},
			})
		}
	}
	return out
}
