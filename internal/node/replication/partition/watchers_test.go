package partition

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/common/base/rng"
)

func TestWatcherSetHoldsEachWatcherOnce(t *testing.T) {
	for _, size := range []int{3, 4 * maxSearchedWatchers} {
		var set watcherSet
		watchers, want, random := make([]counter, size), map[Watcher]bool{}, rng.New(1)
		for range 3000 {
			w := &watchers[random.IntN(size)]
			if random.IntN(2) == 0 {
				set.add(w)
				want[w] = true
			} else {
				set.remove(w)
				delete(want, w)
			}
			if len(set.all) != len(want) || slices.Contains(set.all, Watcher(w)) != want[w] {
				t.Fatalf("%d watchers, want %d; the last one should be there: %v", len(set.all), len(want), want[w])
			}
		}
		if size > maxSearchedWatchers && len(set.indexes) != len(want) {
			t.Errorf("%d of %d watchers are indexed", len(set.indexes), len(want))
		}
	}
}

func BenchmarkWatcherSet(b *testing.B) {
	for _, size := range []int{3, 500, 6000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			var set watcherSet
			watchers := make([]counter, size)
			for i := range watchers {
				set.add(&watchers[i])
			}
			for i := 0; b.Loop(); i++ {
				set.remove(&watchers[i%size])
				set.add(&watchers[i%size])
			}
		})
	}
}
