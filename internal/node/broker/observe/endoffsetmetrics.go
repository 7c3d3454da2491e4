package observe

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metrics"
)

const (
	// endOffsetsTimeout is how long a scrape waits for other brokers.
	endOffsetsTimeout = 2 * time.Second
	// endOffsetsPerRequest keeps requests small.
	endOffsetsPerRequest = 2000
)

// endOffsets has the high watermarks of partitions, or metrics.Unknown.
type endOffsets map[image.PartitionID]int64

// fillEndOffsets asks the leaders of the partitions in ends, all at once. What a leader does not report in time stays as it is.
func (node *Node) fillEndOffsets(ctx context.Context, img *image.Image, ends endOffsets) {
	remote := map[int32][]image.PartitionID{}
	for id := range ends {
		switch p := img.Partition(id); p.Leader {
		case image.NoLeader:
		case node.ID:
			_, ends[id] = node.leaderOffsets(id, p.LeaderEpoch)
		default:
			remote[p.Leader] = append(remote[p.Leader], id)
		}
	}
	ctx, cancel := clock.WithTimeout(ctx, node.Clock, endOffsetsTimeout)
	defer cancel()
	var mu sync.Mutex
	var all clock.WaitGroup
	for _, leader := range slices.Sorted(maps.Keys(remote)) {
		all.Go(node.Clock, func() {
			c := node.Peers.ConnectForMetrics(leader)
			defer c.Close()
			for some := range slices.Chunk(remote[leader], endOffsetsPerRequest) {
				offsets, err := listEndOffsets(ctx, c.Do, img, some)
				if err != nil {
					node.Logger.Debug("no end offsets for the metrics", "leader", leader, "err", err)
					return
				}
				mu.Lock()
				for i, offset := range offsets {
					if offset.Err == nil {
						ends[some[i]] = offset.Value
					}
				}
				mu.Unlock()
			}
		})
	}
	all.Wait(node.Clock)
}

func listEndOffsets(
	ctx context.Context, leader query.Client, img *image.Image, ids []image.PartitionID,
) ([]query.Offset, error) {
	partitions := make([]query.Partition, len(ids))
	for i, id := range ids {
		t, _ := img.TopicByID(id.Topic)
		partitions[i] = query.Partition{Topic: t.Name, Index: id.Partition, LeaderEpoch: img.Partition(id).LeaderEpoch}
	}
	return leader.ListOffsets(ctx, query.Lookup{Timestamp: query.Latest}, partitions...)
}

// ReadEndOffsets asks the leaders for the ends of partitions, as a scrape does. An end that none reports is metrics.Unknown.
func (node *Node) ReadEndOffsets(ctx context.Context, img *image.Image, ids []image.PartitionID) map[image.PartitionID]int64 {
	ends := make(endOffsets, len(ids))
	for _, id := range ids {
		ends[id] = metrics.Unknown
	}
	node.fillEndOffsets(ctx, img, ends)
	return ends
}
