package observe

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/node/metadata/image"
)

// checkInSync fails until the node is ready and its replicas are in their ISRs. A rolling restart waits for that.
func (node *Node) checkInSync() error {
	if err := node.ready(); err != nil {
		return err
	}
	img := node.Quorum.Images().Image()
	var outside []image.PartitionID
	for id, p := range img.PartitionsOn(node.ID) {
		if isLagging(p, node.ID) {
			outside = append(outside, id)
		}
	}
	lagging := len(outside)
	if img.IsDrained(node.ID) {
		lagging = node.countLaggingDrained(img, outside)
	}
	if lagging > 0 {
		return fmt.Errorf("replicas on this broker that are not in sync: %d", lagging)
	}
	return nil
}

// newInSyncCheck also makes a restarted broker wait until DNS caches have its new address, because the next broker that stops hands it
// leaderships. A broker that has passed once does not wait again.
func (node *Node) newInSyncCheck(addressWait time.Duration) func() error {
	reachable := node.Clock.Now().Add(addressWait)
	var passed atomic.Bool
	return func() error {
		if err := cmp.Or(node.checkInSync(), node.CheckLogins()); err != nil {
			return err
		}
		if left := reachable.Sub(node.Clock.Now()); left > 0 && !passed.Load() && node.hasRejoined() {
			return fmt.Errorf("clients may have this broker's old address for another %v (weir.address.change.wait.ms)", left.Round(time.Second))
		}
		passed.Store(true)
		return nil
	}
}

// hasRejoined is false for a new broker, whose partitions have never changed, and for one that shares no partition.
func (node *Node) hasRejoined() bool {
	for _, p := range node.Quorum.Images().Image().PartitionsOn(node.ID) {
		if p.PartitionEpoch > 0 && len(p.Replicas) > 1 {
			return true
		}
	}
	return false
}

// isLagging ignores a replica that has no leader to catch up with, and one that a reassignment is still adding.
func isLagging(p *image.Partition, broker int32) bool {
	return p.Leader != image.NoLeader && !slices.Contains(p.ISR, broker) && !slices.Contains(p.Adding, broker)
}
