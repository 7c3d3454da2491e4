package balance

import "testing"

func TestExtended(t *testing.T) {
	type ids = []int32
	move := Move{From: ids{1}, To: ids{2}}
	for _, c := range []struct {
		name      string
		partition Partition
		want      bool
	}{
		{"being raised", Partition{Replicas: ids{2, 1}, ISR: ids{2}, Adding: ids{1}}, true},
		{"raised, with another preferred leader", Partition{Replicas: ids{1, 2}, ISR: ids{1, 2}}, true},
		{"only arrived", Partition{Replicas: ids{2}, ISR: ids{2}}, false},
		{"still moving", Partition{Replicas: ids{2, 1}, ISR: ids{1}, Adding: ids{2}, Removing: ids{1}}, false},
		{"cancelled, in outdated metadata", Partition{Replicas: ids{2, 1}, ISR: ids{1}}, false},
		{"moving away", Partition{Replicas: ids{1, 3, 2}, ISR: ids{2}, Adding: ids{1, 3}, Removing: ids{2}}, false},
	} {
		if got := move.Extended(c.partition); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
