package groups

import (
	"testing"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
)

func TestOnlyRecentCommitsWithoutMembersCount(t *testing.T) {
	var w commitWatch
	for _, step := range []struct {
		second, offset int64
		members        int
		want           bool
	}{
		{0, 1, 1, false},
		{2, 2, 0, false}, // a member commits as it leaves
		{4, 2, 0, false},
		{6, 3, 0, true},
		{8, 3, 0, true},
		{40, 3, 0, false},
		{600, 9, 0, false}, // nobody has watched meanwhile
	} {
		s := &group.Status{
			Members:   make([]group.Member, step.members),
			Positions: map[client.Partition]group.Position{{Topic: "t"}: {Offset: step.offset}},
		}
		if got := w.observe(s, time.Unix(step.second, 0)); got != step.want {
			t.Errorf("%+v: got %t", step, got)
		}
	}
}
