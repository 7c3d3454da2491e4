package group

import (
	"testing"

	"weir/internal/common/base/meaning"
)

func TestGroupsOfARestoreAreNeverAbandoned(t *testing.T) {
	const starts = meaning.RestoreShareGroupPrefix + "workers"
	c := start(t)
	for _, id := range []string{meaning.RestoreGroup, starts, "weir-restored"} {
		commit(t, c, id, 1)
	}
	since := markTime(t)
	c.Expect(yes, prune(".*", since), 0, `Deleted 1 group`)
	expectGroups(t, c, meaning.RestoreGroup, starts)
}
