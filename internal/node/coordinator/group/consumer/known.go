package consumer

import (
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// KnownPartitions returns for how many partitions of a topic the targets were computed. It returns 0 while they are out
// of date, because those of a removed member are then missing.
func (g *Group) KnownPartitions(t *image.Topic) (count int32) {
	if g.AssignmentEpoch < g.Epoch {
		return 0
	}
	for _, target := range sorted.All(g.targets) {
		for _, row := range target {
			if row.Topic == t.ID {
				count = max(count, spanOf(row.Partitions))
			}
		}
	}
	return count
}

// KnownClassicPartitions is KnownPartitions for a classic group. An unreadable assignment may know all partitions.
func KnownClassicPartitions(v *records.GroupMetadataValue, t *image.Topic) (count int32) {
	for _, m := range v.Members {
		var assignment records.ConsumerProtocolAssignment
		if len(m.Assignment) > 0 {
			readable := readEmbedded(m.Assignment, &assignment)
			if !readable {
				return int32(t.NumPartitions())
			}
		}
		for _, row := range assignment.AssignedPartitions {
			if row.Topic == t.Name {
				count = max(count, spanOf(row.Partitions))
			}
		}
		// A cooperative assignor leaves out the partitions that their owners have yet to give up.
		var sub records.ConsumerProtocolSubscription
		readable := readEmbedded(m.Subscription, &sub)
		if !readable {
			continue
		}
		for _, row := range sub.OwnedPartitions {
			if row.Topic == t.Name {
				count = max(count, spanOf(row.Partitions))
			}
		}
	}
	return count
}

// spanOf returns how many partitions a topic needs in order to have these.
func spanOf(partitions []int32) int32 {
	if len(partitions) == 0 {
		return 0
	}
	return slices.Max(partitions) + 1
}
