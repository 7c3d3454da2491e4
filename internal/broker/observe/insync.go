package broker

import (
	"fmt"
	"slices"

	"weir/internal/metadata/image"
)

// checkInSync fails until the node is ready and its replicas are in their ISRs. A rolling restart waits for that.
func (b *Broker) checkInSync() error {
	if err := b.ready(); err != nil {
		return err
	}
	lagging := 0
	for _, p := range b.quorum.Images().Image().PartitionsOn(b.o.Node.NodeID) {
		if isLagging(p, b.o.Node.NodeID) {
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
