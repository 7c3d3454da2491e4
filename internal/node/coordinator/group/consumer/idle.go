package consumer

import (
	"fmt"

	"weir/internal/node/metadata/image"
)

// ExplainIdle returns a line for the log if a group's subscriptions leave members without records, and otherwise "".
// members is zero for a group whose members share partitions.
func ExplainIdle(img *image.Image, topics []string, members int) string {
	if img == nil || len(topics) == 0 {
		return ""
	}
	partitions := 0
	for _, name := range topics {
		t, ok := img.Topic(name)
		if !ok {
			return fmt.Sprintf("a member subscribes to a topic that does not exist: %.255q", name)
		}
		partitions += t.NumPartitions()
	}
	if members > partitions {
		return fmt.Sprintf("a group has more members than partitions: %d members, %d partitions", members, partitions)
	}
	return ""
}
