package reassign

import (
	"slices"

	"weir/internal/metadata/balance"
	"weir/internal/tool/client"
)

// File returns the --reassignment-json-file that makes the moves.
func File(moves []balance.Move) string {
	assignments := make([]assignment, len(moves))
	for i, m := range moves {
		assignments[i] = assignment{client.Partition(m.ID), m.To, slices.Repeat([]string{anywhere}, len(m.To))}
	}
	return text(assignments)
}
