package observe

import (
	"context"
	"maps"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/metrics"
)

const (
	// standbyGrace is how far a drained broker's replica may be behind its leader and still count as in sync.
	standbyGrace        = time.Second
	standbyPollInterval = 50 * time.Millisecond
)

// countLaggingStandbys counts the replicas that could not join their ISRs at once if they were needed. A drain keeps
// them out of the ISRs, so only their offsets show that.
func (node *Node) countLaggingStandbys(img *image.Image, ids []image.PartitionID) int {
	ends := node.ReadEndOffsets(context.Background(), img, ids)
	return awaitEnds(node.Clock, ends, node.readLogEnd)
}

// readLogEnd returns metrics.Unknown for a replica that is offline.
func (node *Node) readLogEnd(id image.PartitionID) int64 {
	r, err := node.Replicas.Replica(id.Topic, id.Partition)
	if err != nil {
		return metrics.Unknown
	}
	return r.Log().LogEnd()
}

// awaitEnds returns how many logs do not reach their ends within standbyGrace. An unknown end is never reached.
func awaitEnds(c clock.Clock, ends endOffsets, readLogEnd func(image.PartitionID) int64) int {
	isReached := func(id image.PartitionID, end int64) bool { return end != metrics.Unknown && readLogEnd(id) >= end }
	deadline := c.Now().Add(standbyGrace)
	for {
		maps.DeleteFunc(ends, isReached)
		if len(ends) == 0 || !c.Now().Before(deadline) {
			return len(ends)
		}
		clock.Sleep(context.Background(), c, standbyPollInterval)
	}
}
