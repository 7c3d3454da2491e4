package observe

import (
	"testing"

	"weir/internal/node/metadata/image"
)

func TestIsLagging(t *testing.T) {
	for _, c := range []struct {
		name      string
		partition image.Partition
		want      bool
	}{
		{"in sync", image.Partition{Leader: 1, ISR: []int32{1, 2}}, false},
		{"behind", image.Partition{Leader: 1, ISR: []int32{1}}, true},
		{"no leader", image.Partition{Leader: image.NoLeader}, false},
		{"being added", image.Partition{Leader: 1, ISR: []int32{1}, Adding: []int32{2}}, false},
	} {
		if got := isLagging(&c.partition, 2); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
