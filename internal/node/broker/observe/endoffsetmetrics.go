package observe

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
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
				res, err := c.Do(ctx, endOffsetsRequest(img, some))
				if err != nil {
					node.Logger.Debug("no end offsets for the metrics", "leader", leader, "err", err)
					return
				}
				mu.Lock()
				ends.take(img, res.(*kmsg.ListOffsetsResponse))
				mu.Unlock()
			}
		})
	}
	all.Wait(node.Clock)
}

func endOffsetsRequest(img *image.Image, ids []image.PartitionID) *kmsg.ListOffsetsRequest {
	byTopic := map[string][]kmsg.ListOffsetsRequestTopicPartition{}
	for _, id := range ids {
		t, _ := img.TopicByID(id.Topic)
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.Timestamp = id.Partition, img.Partition(id).LeaderEpoch, -1
		byTopic[t.Name] = append(byTopic[t.Name], p)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1 // as a consumer, which gets the high watermark
	for name, partitions := range byTopic {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: partitions})
	}
	return req
}

func (ends endOffsets) take(img *image.Image, res *kmsg.ListOffsetsResponse) {
	for _, row := range res.Topics {
		t, ok := img.Topic(row.Topic)
		if !ok {
			continue
		}
		for _, p := range row.Partitions {
			if id := (image.PartitionID{Topic: t.ID, Partition: p.Partition}); ends[id] == metrics.Unknown && p.ErrorCode == 0 && p.Offset >= 0 {
				ends[id] = p.Offset
			}
		}
	}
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
