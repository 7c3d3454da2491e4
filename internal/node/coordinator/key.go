package coordinator

import "unicode/utf16"

// PartitionOf is the partition, of n, that Kafka gives to a group or transactional id. Stored state depends on
// its hash, which is Java's String.hashCode.
func PartitionOf(id string, n int32) int32 {
	var h int32
	for _, unit := range utf16.Encode([]rune(id)) {
		h = 31*h + int32(unit)
	}
	if h == -1<<31 {
		return 0 // Java's abs of it is negative; Kafka takes 0
	}
	return max(h, -h) % n
}
