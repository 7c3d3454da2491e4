package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// DescribeShareGroupOffsets returns the start offsets of share groups (API key 90, KIP-932), versions 0–1.
//
//	v1  the lag (KIP-1226); it is -1 when the partition's leader does not report its end offset in time
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type DescribeShareGroupOffsets struct{ shareGroupAPI }

type (
	shareOffsetsGroup     = kmsg.DescribeShareGroupOffsetsResponseGroup
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// unknownLag is the lag of a partition without a start offset.
const unknownLag = -1

// Key is DescribeShareGroupOffsets.
func (*DescribeShareGroupOffsets) Key() kmsg.Key { return kmsg.DescribeShareGroupOffsets }

// Handle describes one group after the other.
func (h *DescribeShareGroupOffsets) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DescribeShareGroupOffsetsRequest](r)
	res := responseTo[*kmsg.DescribeShareGroupOffsetsResponse](r)
	for _, asked := range req.Groups {
		img, row := h.images.Image(), shareOffsetsGroup{GroupID: asked.GroupID}
		topics, err := h.selectTopics(ctx, c, img, asked)
		if err != nil {
			row.ErrorCode = err.Code
		}
		for _, t := range topics {
			row.Topics = append(row.Topics, unsetShareOffsets(c, img, t))
		}
		if err := c.reserveRow(&row); err != nil {
			return wire.Fail{Err: err}
		}
		h.fill(ctx, img, &row, req.Version >= 1)
		res.Groups = append(res.Groups, row)
	}
	return reply(res)
}

// selectTopics returns the topics that the request names, or else all that have share state and that the client may describe.
func (h *DescribeShareGroupOffsets) selectTopics(
	ctx context.Context, c *Call, img *image.Image, asked kmsg.DescribeShareGroupOffsetsRequestGroup,
) (topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic, _ *kerr.Error) {
	switch {
	case !h.enabled():
		return nil, kerr.UnsupportedVersion
	case asked.Topics != nil && asked.GroupID == "":
		return nil, kerr.InvalidGroupID
	case asked.Topics != nil:
		return asked.Topics, nil
	}
	all, err := h.Offsets.SharePartitions(ctx, asked.GroupID)
	for id, partitions := range all {
		if t, ok := img.TopicByID(id); ok && c.seesTopic(t.Name) {
			topics = append(topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name, Partitions: partitions})
		}
	}
	slices.SortFunc(topics, func(a, b kmsg.DescribeShareGroupOffsetsRequestGroupTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	return topics, err
}

// unsetShareOffsets returns a topic's row without offsets. It has a topic id only if the topic exists and the client may
// describe it.
func unsetShareOffsets(c *Call, img *image.Image, asked kmsg.DescribeShareGroupOffsetsRequestGroupTopic) shareOffsetsTopic {
	row := shareOffsetsTopic{Topic: asked.Topic}
	unset := shareOffsetsPartition{StartOffset: sharestate.Unset, Lag: unknownLag}
	if err := c.checkTopic(kmsg.ACLOperationDescribe, asked.Topic); err != nil {
		unset.LeaderEpoch, unset.ErrorCode, unset.ErrorMessage = sharestate.Unset, code(err), messageOf(err)
	} else if t, ok := img.Topic(asked.Topic); ok {
		row.TopicID = t.ID
	}
	for _, unset.Partition = range asked.Partitions {
		row.Partitions = append(row.Partitions, unset)
	}
	return row
}

// fill sets the offsets of the partitions that exist. The end offsets are read last, so that delivery cannot overtake them.
func (h *DescribeShareGroupOffsets) fill(ctx context.Context, img *image.Image, g *shareOffsetsGroup, withLag bool) {
	var keys []sharestate.Key
	var ids []image.PartitionID
	index := map[image.PartitionID]int{}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			id := image.PartitionID{Topic: t.TopicID, Partition: p.Partition}
			if _, repeated := index[id]; !repeated && img.Partition(id) != nil {
				index[id] = len(keys)
				keys, ids = append(keys, sharestate.Key{Group: g.GroupID, Topic: id.Topic, Partition: id.Partition}), append(ids, id)
			}
		}
	}
	if len(keys) == 0 {
		return
	}
	results := h.Summary(ctx, keys)
	var ends map[image.PartitionID]int64
	if withLag {
		ends = h.EndOffsets(ctx, img, ids)
	}
	for _, t := range g.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			id := image.PartitionID{Topic: t.TopicID, Partition: p.Partition}
			at, exists := index[id]
			if !exists {
				continue
			}
			switch r := &results[at]; {
			case r.Err != nil:
				p.ErrorCode, p.ErrorMessage = r.Err.Code, &r.Message
			case r.StartOffset != sharestate.Unset:
				p.StartOffset, p.LeaderEpoch = r.StartOffset, r.LeaderEpoch
				if end, ok := ends[id]; ok && end >= 0 && r.DeliveryCompleteCount != sharestate.Unset {
					p.Lag = end - r.StartOffset - int64(r.DeliveryCompleteCount)
				}
			}
		}
	}
}
