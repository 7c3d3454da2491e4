package observe

import (
	"context"
	"maps"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metrics"
)

const lagPollInterval = 50 * time.Millisecond

// countLaggingDrained counts the replicas that could not join their ISRs at once if they were needed. A drain keeps
// them out of the ISRs, so only their offsets show that.
func (node *Node) countLaggingDrained(img *image.Image, ids []image.PartitionID) int {
	ends := node.ReadEndOffsets(context.Background(), img, ids)
	return awaitEnds(node.Clock, ends, node.readLogEnd)
}

// measureDrainedLag is measureLag for the replicas that a drain keeps out of their ISRs. It is 0 without a drain.
func (node *Node) measureDrainedLag(img *image.Image, scraped endOffsets) int64 {
	if !img.IsDrained(node.ID) {
		return 0
	}
	ends := endOffsets{}
	for id, p := range img.PartitionsOn(node.ID) {
		if !isLagging(p, node.ID) {
			continue
		}
		ends[id] = metrics.Unknown
		if end, isScraped := scraped[id]; isScraped {
			ends[id] = end
		}
	}
	return measureLag(node.Clock, ends, node.readLogEnd)
}

// measureLag returns how many records below the ends the logs still lack after drain.MaxLag. If some offsets are
// unknown, that is a lower bound, and metrics.Unknown instead of 0.
func measureLag(c clock.Clock, ends endOffsets, readLogEnd func(image.PartitionID) int64) int64 {
	all := len(ends)
	maps.DeleteFunc(ends, func(id image.PartitionID, end int64) bool {
		return end == metrics.Unknown || readLogEnd(id) == metrics.Unknown
	})
	isComplete := len(ends) == all
	awaitEnds(c, ends, readLogEnd)
	var records int64
	for id, end := range ends {
		if own := readLogEnd(id); own == metrics.Unknown {
			isComplete = false
		} else {
			records += max(end-own, 0)
		}
	}
	if records == 0 && !isComplete {
		return metrics.Unknown
	}
	return records
}

// readLogEnd returns metrics.Unknown for a replica that is offline.
func (node *Node) readLogEnd(id image.PartitionID) int64 {
	r, err := node.Replicas.Replica(id.Topic, id.Partition)
	if err != nil {
		return metrics.Unknown
	}
	return r.Log().LogEnd()
}

// awaitEnds removes the ends that the logs reach within drain.MaxLag, and returns how many are left. An unknown end is
// never reached.
func awaitEnds(c clock.Clock, ends endOffsets, readLogEnd func(image.PartitionID) int64) int {
	isReached := func(id image.PartitionID, end int64) bool { return end != metrics.Unknown && readLogEnd(id) >= end }
	deadline := c.Now().Add(drain.MaxLag)
	for {
		maps.DeleteFunc(ends, isReached)
		if len(ends) == 0 || !c.Now().Before(deadline) {
			return len(ends)
		}
		clock.Sleep(context.Background(), c, lagPollInterval)
	}
}
