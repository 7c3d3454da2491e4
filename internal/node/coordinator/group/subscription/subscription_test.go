package subscription

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestIndexFollowsItsLists(t *testing.T) {
	r, pool := rand.New(rand.NewPCG(1, 2)), []string{"", "a", "b", "ab", "c"}
	var index Index
	lists := make([][]string, 4)
	for range 2000 {
		var names []string
		for range r.IntN(3) {
			names = append(names, pool[r.IntN(len(pool))])
		}
		i, before, had := r.IntN(len(lists)), index, index.Names()
		index, lists[i] = index.Replace(lists[i], Sorted(names))
		want := Sorted(slices.Concat(lists...))
		if !slices.Equal(index.Names(), want) || !slices.Equal(lists[i], Sorted(names)) || index.Has("a") != Contains(want, "a") {
			t.Fatalf("lists %q have the names %q", lists, index.Names())
		}
		if !slices.Equal(before.Names(), had) {
			t.Fatal("an earlier index changed")
		}
		for _, other := range lists {
			if Equal(other, lists[i]) && Identity(other) != Identity(lists[i]) {
				t.Fatalf("%q is kept twice", other)
			}
		}
	}
}
