package metrics

import (
	"fmt"
	"testing"

	"weir/internal/node/measure/traffic"
)

func TestClientSeriesAreBoundedAndAddUp(t *testing.T) {
	var rows []*traffic.Row
	for i := range 100 {
		source := traffic.Source{Client: traffic.Client{User: "shop", ID: fmt.Sprint(i)}}
		rows = append(rows, &traffic.Row{Source: source, Now: traffic.Counts{Requests: 1, BusyNanos: int64(i)}})
	}
	for _, limit := range []int{0, maxClients} {
		sums := sumByLabels(rows, limit)
		rest := sums[clientLabels{overflowLabel, overflowLabel}].Requests
		_, hasHeaviest := sums[clientLabels{"shop", "99"}]
		if len(sums) != limit+2 || rest != int64(100-limit) || hasHeaviest != (limit > 0) {
			t.Errorf("limit %d: %d series, and %d requests in the rest", limit, len(sums), rest)
		}
	}
}
