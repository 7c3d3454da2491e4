package groupruntime

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// chooseLogStart returns an epoch before all others, which ends at the log start. Unlike ListOffsets, asking for the
// end of an epoch needs only a broker's rights.
func chooseLogStart(*image.Partition) int32 { return -2 }

func chooseLogEnd(p *image.Partition) int32 { return p.LeaderEpoch }

type epochTopics = wire.ByTopic[kmsg.OffsetForLeaderEpochRequestTopic]

// askLeaders returns where a leader epoch ends in some partitions, as far as their leaders respond. It leaves out
// copies.
func (o *Options) askLeaders(
	ctx context.Context, img *image.Image, ids []image.PartitionID, epoch func(*image.Partition) int32,
) map[image.PartitionID]int64 {
	ids = slices.SortedFunc(slices.Values(ids), image.PartitionID.Compare)
	requests := map[int32]*epochTopics{}
	for _, id := range slices.Compact(ids) {
		p := img.Partition(id)
		if p == nil || p.Leader == image.NoLeader || img.IsCopyByID(id.Topic) {
			continue
		}
		if requests[p.Leader] == nil {
			requests[p.Leader] = &epochTopics{}
		}
		t, _ := img.TopicByID(id.Topic)
		row := requests[p.Leader].Of(id.Topic, kmsg.NewOffsetForLeaderEpochRequestTopic)
		row.Topic = t.Name
		row.Partitions = append(row.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: id.Partition, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: epoch(p),
		})
	}
	offsets := map[image.PartitionID]int64{}
	leaders := slices.Sorted(maps.Keys(requests))
	responses := make([][]kmsg.OffsetForLeaderEpochResponseTopic, len(leaders))
	clock.All(o.Clock, len(leaders), len(leaders), func(i int) {
		responses[i] = o.askLeader(ctx, leaders[i], requests[leaders[i]].Topics)
	})
	for _, rows := range responses {
		for _, row := range rows {
			t, exists := img.Topic(row.Topic)
			for _, p := range row.Partitions {
				if exists && p.ErrorCode == 0 && p.EndOffset >= 0 {
					offsets[image.PartitionID{Topic: t.ID, Partition: p.Partition}] = p.EndOffset
				}
			}
		}
	}
	return offsets
}

func (o *Options) askLeader(
	ctx context.Context, leader int32, topics []kmsg.OffsetForLeaderEpochRequestTopic,
) []kmsg.OffsetForLeaderEpochResponseTopic {
	node := o.Connect(leader)
	defer node.Close()
	ctx, cancel := clock.WithTimeout(ctx, o.Clock, o.Timeout)
	defer cancel()
	// A consumer would be told that the epochs of a restored or promoted partition end where its copying did.
	req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: o.NodeID, Topics: topics}
	res, err := query.Call[*kmsg.OffsetForLeaderEpochResponse](ctx, node.Do, req)
	if err != nil {
		o.Logger.Debug("group coordinator: a leader did not report its offsets", "leader", leader, "err", err)
		return nil
	}
	return res.Topics
}
