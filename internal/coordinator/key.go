package coordinator

import "weir/internal/base/hashorder"

// PartitionOf is the partition, of n, that Kafka gives to a group or transactional id.
func PartitionOf(id string, n int32) int32 {
	h := hashorder.String(id)
	if h == -1<<31 {
		return 0 // Java's abs of it is negative; Kafka takes 0
	}
	return max(h, -h) % n
}
