package records

import (
	"testing"

	"weir/internal/ops/admin/reader"
)

func TestSkipToBudget(t *testing.T) {
	spans := []*reader.Span{{End: 1000}, {End: 2}, {Next: 5, End: 5}, {Next: 10, End: 30}}
	if skipped := skipToBudget(spans, 10); skipped != 1012 || spans[0].Next != 996 || spans[1].Next != 0 || spans[3].Next != 26 {
		t.Errorf("skipped %d, to %d, %d and %d", skipped, spans[0].Next, spans[1].Next, spans[3].Next)
	}
}
