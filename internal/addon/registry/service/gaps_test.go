package service

import (
	"fmt"
	"testing"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

func TestListGaps(t *testing.T) {
	for _, c := range []struct {
		mirror   *mirror.Topic
		replicas int
		want     string
	}{
		{nil, 1, "[{10 0} {30 0}]"},
		{nil, 3, "[{10 10000} {30 10000}]"},
		{&mirror.Topic{How: mirror.Promote, EndedMs: 40}, 3, "[]"},
		{&mirror.Topic{How: mirror.Failover, EndedMs: 20, Counter: 4}, 3, "[{20 140000} {30 10000}]"},
		{&mirror.Topic{How: mirror.Failover, EndedMs: 40, Counter: 4, Reversals: 1}, 1, "[{40 240000}]"},
	} {
		gaps := listGaps(c.mirror, image.Losses{{TimeMs: 10}, {TimeMs: 30}}, c.replicas)
		if fmt.Sprint(gaps) != c.want {
			t.Errorf("got %v, want %s", gaps, c.want)
		}
	}
}
