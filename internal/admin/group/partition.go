package group

import (
	"maps"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/base/hashorder"
)

// AsPrinted sorts partitions into the order in which Apache Kafka's tools print new offsets: that of a Java HashMap.
func AsPrinted(ps []client.Partition) []client.Partition {
	slices.SortFunc(ps, client.Partition.Compare)
	return hashorder.Map(ps, 0, client.Partition.Hash)
}

// Sorted are the partitions of a table in order.
func Sorted[V any](table map[client.Partition]V) []client.Partition {
	return slices.SortedFunc(maps.Keys(table), client.Partition.Compare)
}
