package rebalance

import (
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
)

func TestSummaryOfAPlan(t *testing.T) {
	copied := balance.Move{From: []int32{1, 2}, To: []int32{1, 3}, Bytes: 2000}
	reordered := balance.Move{From: []int32{1, 2}, To: []int32{2, 1}, Bytes: 2000}
	for want, moves := range map[string][]balance.Move{
		"nothing to move": nil,
		"1 partition changes (--output table shows it); only leaders change, so nothing is copied": {reordered},
		"2 partitions change (--output table lists them); 2 kB to copy, at up to 1 kB/s per broker": {
			copied, reordered,
		},
	} {
		p := rebalance.Proposal{Plan: balance.Plan{Moves: moves}, Review: move.Review{Applies: 1000}}
		if got := summarize(p); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
