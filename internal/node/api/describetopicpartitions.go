package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// DescribeTopicPartitions describes topics page by page, with ELR (API key 75),
// version 0 (KIP-966).
type DescribeTopicPartitions struct {
	Images Images
	// MaxPartitions is max.request.partition.size.limit.
	MaxPartitions int32
}

// Key is DescribeTopicPartitions.
func (*DescribeTopicPartitions) Key() kmsg.Key { return kmsg.DescribeTopicPartitions }

// Handle lists topics in the order of their names from the cursor on.
func (h *DescribeTopicPartitions) Handle(_ context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.DescribeTopicPartitionsRequest](r)
	res := responseTo[*kmsg.DescribeTopicPartitionsResponse](r)
	img := h.Images.Image()
	d := describing{img: img, listener: c.Conn.Listener(), version: 13}
	if badCursor(req) {
		for _, t := range req.Topics {
			row := kmsg.NewDescribeTopicPartitionsResponseTopic()
			row.Topic, row.ErrorCode = &t.Topic, kerr.InvalidRequest.Code
			res.Topics = append(res.Topics, row)
		}
		return reply(res)
	}
	left := max(min(h.MaxPartitions, req.ResponsePartitionLimit), 1)
	names, refused := h.names(c, req, img)
	for _, name := range names {
		from := int32(0)
		if req.Cursor != nil && name == req.Cursor.Topic {
			from = max(req.Cursor.Partition, 0)
		}
		if left <= 0 {
			res.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: from}
			break
		}
		row, next := d.page(name, from, left)
		row.AuthorizedOperations = c.operations(true, topicOperations, kmsg.ACLResourceTypeTopic, name)
		left -= int32(len(row.Partitions))
		res.Topics = append(res.Topics, row)
		if next >= 0 {
			res.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: next}
			break
		}
	}
	for _, t := range refused {
		row := kmsg.NewDescribeTopicPartitionsResponseTopic()
		row.Topic, row.ErrorCode = &t.row, code(t.err)
		res.Topics = append(res.Topics, row)
	}
	return reply(res)
}

// badCursor refuses a cursor that names no partition, or no topic of the request.
func badCursor(req *kmsg.DescribeTopicPartitionsRequest) bool {
	c := req.Cursor
	return c != nil && (c.Partition < 0 || len(req.Topics) > 0 && !slices.ContainsFunc(req.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic == c.Topic }))
}

// names returns the topics to describe from the cursor on, in order, and those that the client named but may not describe.
func (*DescribeTopicPartitions) names(c *Call, req *kmsg.DescribeTopicPartitionsRequest, img *image.Image) ([]string, []denied[string]) {
	var names []string
	first := ""
	if req.Cursor != nil {
		first = req.Cursor.Topic
	}
	if len(req.Topics) == 0 {
		for t := range img.Topics() {
			if t.Name >= first && c.seesTopic(t.Name) {
				names = append(names, t.Name)
			}
		}
		return names, nil
	}
	for _, t := range req.Topics {
		if t.Topic >= first {
			names = append(names, t.Topic)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	refused := withhold(&names, func(name *string) error { return c.checkTopic(kmsg.ACLOperationDescribe, *name) })
	return names, refused
}

// page describes at most limit partitions of a topic; next is the first that
// did not fit, -1 when all did.
func (d *describing) page(name string, from, limit int32) (row kmsg.DescribeTopicPartitionsResponseTopic, next int32) {
	row = kmsg.NewDescribeTopicPartitionsResponseTopic()
	row.Topic, row.IsInternal = &name, internal(name)
	t, ok := d.img.Topic(name)
	if !ok {
		row.ErrorCode = kerr.UnknownTopicOrPartition.Code
		if !validTopicName(name) {
			row.ErrorCode = kerr.InvalidTopicException.Code
		}
		return row, -1
	}
	row.TopicID = t.ID
	for id, p := range t.Partitions() {
		if id < from {
			continue
		}
		if int32(len(row.Partitions)) == limit {
			return row, id
		}
		n := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		n.Partition, n.LeaderID, n.LeaderEpoch = id, p.Leader, p.LeaderEpoch
		n.Replicas, n.ISR, n.OfflineReplicas = p.Replicas, p.ISR, d.offline(p)
		n.EligibleLeaderReplicas, n.LastKnownELR = notNil(p.ELR), notNil(p.LastKnownELR)
		if b, ok := d.img.Broker(p.Leader); p.Leader == partition.None || !ok || b.Fenced {
			n.LeaderID = partition.None // no error code, unlike in Metadata
		}
		row.Partitions = append(row.Partitions, n)
	}
	return row, -1
}

func notNil(ids []int32) []int32 {
	if ids == nil {
		return []int32{}
	}
	return ids
}
