package plan

import (
	"slices"
	"strings"
	"testing"
)

func TestALargeGroupIsCommittedInParts(t *testing.T) {
	for _, c := range []struct{ count, metadata, parts int }{{0, 0, 0}, {100, 0, 1}, {20_000, 0, 25}, {300, 4096, 6}} {
		offsets := make([]Offset, c.count)
		for i := range offsets {
			offsets[i].Partition, offsets[i].Metadata = int32(i), strings.Repeat("m", c.metadata)
		}
		if parts := SplitCommit("g", offsets); len(parts) != c.parts || !slices.Equal(slices.Concat(parts...), offsets) {
			t.Errorf("%+v: got %d parts", c, len(parts))
		}
	}
}
