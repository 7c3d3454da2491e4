package doctor

import (
	"slices"

	"weir/internal/common/base/notice"
	"weir/internal/ops/admin/group"
)

const restartsFix = "check the members' logs for a record that makes them crash"

// findRestarts returns the notice which shows that a group's members keep coming and going. It is younger than
// farBehind, so an overdue record has waited through the last restart.
func (c *Cluster) findRestarts(s *group.Status) (Notice, bool) {
	kinds := []notice.Kind{notice.GroupEmptied, notice.GroupRebalancing}
	if len(s.Members) > 0 { // otherwise several may have been killed together
		kinds = append(kinds, notice.GroupMemberExpired)
	}
	for _, kind := range kinds {
		if n := c.Notices[kind][s.ID]; n.Count >= repeated && n.AgeMs < farBehind.Milliseconds() {
			return n, true
		}
	}
	return Notice{}, false
}

// refineRebalancing leaves a group that stands still meanwhile to the finding that names its offsets.
func refineRebalancing(c *Cluster, n Notice, _ *Finding) bool {
	g, exists := c.group(n.Subject)
	if !exists {
		return true
	}
	_, isRestarting := c.findRestarts(g.Status)
	isNamed := func(s stall) bool { return s.At.Offset >= 0 && !c.waitsForTransaction(g, s.Partition) }
	return !isRestarting || !slices.ContainsFunc(c.stalls(g), isNamed)
}

// refineEmptied is for an examination that does not watch groups. Without a backlog, there was nothing to read.
func refineEmptied(c *Cluster, n Notice, _ *Finding) bool {
	g, exists := c.group(n.Subject)
	return exists && g.Before == nil && g.Lag() > g.Lost() && n.AgeMs < farBehind.Milliseconds()
}
