package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
)

// OffsetCommit stores the offsets of a group (API key 8), versions 0–10.
//
//	v0   kept offsets in ZooKeeper once; here they are stored like all others
//	v1   generation and member, and a time of the commit for each partition
//	v2   a retention of its own instead (until v4)
//	v6   leader epochs; v7 static members (KIP-345)
//	v9   GROUP_ID_NOT_FOUND and the members of KIP-848
//	v10  topics by id
type OffsetCommit struct {
	Images Images
	Groups Offsets
}

// Key is OffsetCommit.
func (*OffsetCommit) Key() kmsg.Key { return kmsg.OffsetCommit }

// Handle refuses what does not exist and passes the rest on.
func (h *OffsetCommit) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.OffsetCommitRequest](r)
	img := h.Images.Image()
	ctx = groupruntime.WithQuirks(ctx, c.Conn.Quirks())
	if len(req.Topics) == 1 && resolveCommitTopic(img, req.Version, &req.Topics[0]) {
		return reply(h.Groups.Commit(c.asMember(ctx), req)) // there are no rows to refuse or merge
	}
	res := responseTo[*kmsg.OffsetCommitResponse](r)
	res.Topics = []kmsg.OffsetCommitResponseTopic{}
	rows := topicRows[kmsg.OffsetCommitResponseTopic]{}
	add := func(row kmsg.OffsetCommitResponseTopic) {
		if t := rows.add(&res.Topics, partKey{id: row.TopicID, topic: row.Topic}, row); t != nil {
			t.Partitions = append(t.Partitions, row.Partitions...)
		}
	}
	known := req.Topics[:0:0]
	for i := range req.Topics {
		t := req.Topics[i]
		topic, err := named(img, req.Version >= 10, &t.Topic, &t.TopicID)
		row := kmsg.NewOffsetCommitResponseTopic()
		row.Topic, row.TopicID = t.Topic, t.TopicID
		exist := t.Partitions[:0:0]
		for _, p := range t.Partitions {
			if err := partitionError(topic, err, p.Partition); err != nil {
				e := kmsg.NewOffsetCommitResponseTopicPartition()
				e.Partition, e.ErrorCode = p.Partition, err.Code
				row.Partitions = append(row.Partitions, e)
			} else {
				exist = append(exist, p)
			}
		}
		if len(row.Partitions) > 0 {
			add(row)
		}
		if len(exist) > 0 {
			t.Partitions = exist
			known = append(known, t)
		}
	}
	if len(known) > 0 {
		req.Topics = known // the request is ours alone
		for _, row := range h.Groups.Commit(c.asMember(ctx), req).Topics {
			add(row)
		}
	}
	return reply(res)
}

// resolveCommitTopic fills in the topic's name or id, and reports whether t lists partitions and all of them exist.
func resolveCommitTopic(img *image.Image, version int16, t *kmsg.OffsetCommitRequestTopic) bool {
	topic, err := named(img, version >= 10, &t.Topic, &t.TopicID)
	for i := range t.Partitions {
		if partitionError(topic, err, t.Partitions[i].Partition) != nil {
			return false
		}
	}
	return len(t.Partitions) > 0
}
