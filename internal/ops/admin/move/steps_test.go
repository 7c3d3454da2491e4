package move

import (
	"slices"
	"testing"

	"weir/internal/node/metadata/moving"
)

func TestOnlyEditsOfDifferentTopicsOverlap(t *testing.T) {
	edits := []moving.Edit{
		{Key: "record"}, {Broker: "1", Key: "rate"},
		{Topic: "a", Key: "leaders"}, {Topic: "a", Key: "followers"}, {Topic: "b", Key: "leaders"},
		{Topic: "a", Key: "leaders"}, {Key: "record"},
	}
	var requests []int
	for len(edits) > 0 {
		var step []resourceChange
		step, edits = takeStep(edits, nil)
		requests = append(requests, len(step))
	}
	if want := []int{1, 1, 2, 1, 1}; !slices.Equal(requests, want) {
		t.Errorf("the steps have %v requests, not %v", requests, want)
	}
}
