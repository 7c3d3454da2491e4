package observe

import (
	"fmt"
	"slices"

	"weir/internal/metadata/image"
)

// checkInSync fails until the node is ready and its replicas are in their ISRs. A rolling restart waits for that.
func (node *Node) checkInSync() error {
	if err := node.ready(); err != nil {
		return err
	}
	lagging := 0
	for _, p := range node.Quorum.Images().Image().PartitionsOn(node.ID) {
		if isLagging(p, node.ID) {
			lagging++
		}
	}
	if lagging > 0 {
		return fmt.Errorf("replicas on this broker that are not in sync: %d", lagging)
	}
	return nil
}

// isLagging ignores a replica that has no leader to catch up with, and one that a reassignment is still adding.
func isLagging(p *image.Partition, broker int32) bool {
	return p.Leader != image.NoLeader && !slices.Contains(p.ISR, broker) && !slices.Contains(p.Adding, broker)
}
