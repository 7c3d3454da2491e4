package group

import (
	"maps"
	"slices"

	"weir/internal/ops/admin/client"
)

// InOrder returns a sorted copy of partitions.
func InOrder(ps []client.Partition) []client.Partition {
	return slices.SortedFunc(slices.Values(ps), client.Partition.Compare)
}

// Sorted are the partitions of a table in order.
func Sorted[V any](table map[client.Partition]V) []client.Partition {
	return slices.SortedFunc(maps.Keys(table), client.Partition.Compare)
}
