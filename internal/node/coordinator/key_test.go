package coordinator

import (
	"math"
	"testing"
)

func TestPartitionOf(t *testing.T) {
	for id, want := range map[string]int32{"": 0, "g1": 3242, "polygenelubricants": 0, "😀": 1772899, "consumer": 567770122} {
		if got := PartitionOf(id, math.MaxInt32); got != want {
			t.Errorf("the partition of %q is %d, want %d", id, got, want)
		}
	}
}
