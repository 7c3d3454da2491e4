package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// kindsOf names the kinds of run that a seed belongs to, by the settings that select them with -only.
// A new value of one of these settings is a new kind by itself. A new setting needs a line here.
func kindsOf(seed uint64) (kinds []string) {
	add := func(applies bool, kind string) {
		if applies {
			kinds = append(kinds, kind)
		}
	}
	s := settingsOf(seed)
	if s.Mirrored {
		add(true, fmt.Sprint("Cutover:", s.Mirror.Cutover))
		add(s.Mirror.Reverse, "Reverse:true")
		add(s.Mirror.MirrorTiered, "MirrorTiered:true")
		return kinds
	}
	add(true, fmt.Sprint("Storage:", s.Storage))
	add(s.Detection != "", fmt.Sprint("Detection:", s.Detection))
	add(s.Ending != "", fmt.Sprint("Ending:", s.Ending))
	add(s.Sites != "", fmt.Sprint("Sites:", s.Sites))
	add(s.Nodes == 1, "Nodes:1")
	add(s.Tiered, "Tiered:true")
	add(s.Workers, "Workers:true")
	add(s.Shares, "Shares:true")
	add(s.Backups, "Backups:true")
	add(s.Protected, "Protected:true")
	add(s.DropsSettings, "DropsSettings:true")
	add(s.Files != "", fmt.Sprint("Files:", s.Files))
	add(s.Runaway, "Runaway:true")
	add(s.Balance, "Balance:true")
	add(s.Flushed, "Flushed:true")
	add(s.Standing, "Standing:true")
	add(s.DynamicQuorum, "DynamicQuorum:true")
	add(s.Drains > 0 && !s.Detection.scripted(), "Detection:(eager)? .*Drains:[12]")
	add(s.AutoDrain && !s.Detection.scripted(), "Detection:eager.*AutoDrain:true")
	return kinds
}

func groupByKind(seeds []uint64) map[string][]uint64 {
	groups := map[string][]uint64{}
	for _, seed := range seeds {
		for _, kind := range kindsOf(seed) {
			groups[kind] = append(groups[kind], seed)
		}
	}
	return groups
}

func listSeeds(first uint64, n int) []uint64 {
	seeds := make([]uint64, n)
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}

// sharePercent of the seeds are reserved for each kind. More would crowd out the runs with random faults.
const sharePercent = 3

// chooseByKind returns n seeds from first on, in order: each kind's share, and then the lowest of the others.
// The choice has no effect on what a seed does, so each still replays alone.
func chooseByKind(first uint64, n int) []uint64 {
	candidates := listSeeds(first, 5000+20*n) // enough for a kind that one seed in 400 has
	groups := groupByKind(candidates)
	// A seed belongs to several kinds, so the shares can fit although their sum exceeds n.
	var chosen map[uint64]bool
	for share := max(1, n*sharePercent/100); chosen == nil || len(chosen) > n; share-- {
		chosen = map[uint64]bool{}
		for _, seeds := range groups {
			for _, seed := range seeds[:min(share, len(seeds))] {
				chosen[seed] = true
			}
		}
	}
	for seed := first; len(chosen) < n; seed++ {
		chosen[seed] = true
	}
	return slices.Sorted(maps.Keys(chosen))
}

func formatKinds(seeds []uint64) string {
	var text strings.Builder
	groups := groupByKind(seeds)
	for _, kind := range slices.Sorted(maps.Keys(groups)) {
		fmt.Fprintf(&text, "%6d %s\n", len(groups[kind]), kind)
	}
	return text.String()
}

func TestEveryKindGetsItsShare(t *testing.T) {
	for _, tc := range []struct {
		first     uint64
		n, fewest int
	}{
		{1, 5, 0},
		{1, shortSeeds, 1},
		{1, defaultSeeds, 6},
		{4711, 1000, 30},
		{FirstMirrorSeed, shortMirrorSeeds, 1},
		{FirstMirrorSeed, defaultMirrorSeeds, 1},
	} {
		seeds := chooseByKind(tc.first, tc.n)
		if len(seeds) != tc.n {
			t.Errorf("got %d seeds, want %d", len(seeds), tc.n)
		}
		chosen := groupByKind(seeds)
		for kind := range groupByKind(listSeeds(tc.first, 20_000)) {
			if got := len(chosen[kind]); got < tc.fewest {
				t.Errorf("%d of %d seeds from %d on have %s, want at least %d", got, tc.n, tc.first, kind, tc.fewest)
			}
		}
	}
}
