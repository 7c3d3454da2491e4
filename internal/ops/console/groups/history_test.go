package groups

import (
	"testing"
	"time"

	"weir/internal/ops/console/ui"
)

func TestHistoryIsBounded(t *testing.T) {
	var h history
	at := time.Unix(0, 0)
	for i := range 2 * maxSamples {
		h.add("watched", ui.Point{At: at.Add(time.Duration(i) * time.Second), Value: float64(i)})
		h.add(ui.ID(i), ui.Point{At: at})
	}
	if points := h.add("watched"); len(points) != maxSamples || points[0].Value != maxSamples || len(h.groups) != maxHistories {
		t.Errorf("%d samples from %v, %d groups", len(points), points[0], len(h.groups))
	}
	if points := h.add("watched", ui.Point{At: at.Add(24 * time.Hour)}); len(points) != 1 {
		t.Errorf("%d samples remain after a day", len(points))
	}
}
