package peers

import "testing"

func TestEveryNodeIsAskedByItsPredecessor(t *testing.T) {
	for self, want := range map[int32]int32{1: 2, 2: 7, 7: 1, 5: 7, 9: 1} {
		if got := findNext([]int32{7, 1, 2}, self); got != want {
			t.Errorf("node %d asks %d, want %d", self, got, want)
		}
	}
	if got := findNext(nil, 3); got != 3 {
		t.Errorf("a node that knows no other asks %d", got)
	}
}
