package image

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
)

func TestPartitionSetAgreesWithAMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	numbers := []int32{0, 1, 62, 63, 64, 65, 127, 128, 9999, math.MaxInt32}
	var set partitionSet
	model := map[PartitionID]bool{}
	for range 2000 {
		before, members := set, slices.Collect(set.all)
		id, in := PartitionID{uuid.UUID{byte(r.IntN(2))}, numbers[r.IntN(len(numbers))]}, r.IntN(3) == 0
		if set = set.with(id, in, new(sorted.Draft)); in {
			model[id] = true
		} else {
			delete(model, id)
		}
		want := slices.SortedFunc(maps.Keys(model), PartitionID.Compare)
		if got := slices.Collect(set.all); !slices.Equal(got, want) || set.size != len(want) || set.has(id) != in {
			t.Fatalf("after with(%v, %v): %v of size %d, want %v", id, in, got, set.size, want)
		}
		if !slices.Equal(slices.Collect(before.all), members) {
			t.Fatal("an earlier set has changed")
		}
	}
}

func TestOnlyEqualPartitionStatesAreShared(t *testing.T) {
	state := func(dir byte) *Partition {
		return &Partition{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, Directories: []uuid.UUID{{dir}}}
	}
	d, first := NewDelta(New()), state(1)
	if d.share(first) != first || d.share(state(1)) != first {
		t.Error("an equal state is held twice")
	}
	if other := state(2); d.share(other) != other {
		t.Error("a state with another directory was replaced")
	}
}
