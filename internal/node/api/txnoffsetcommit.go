package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// TxnOffsetCommit stores offsets of a group as part of a producer's transaction
// (API key 28), versions 0–6.
//
//	v2  leader epochs; COORDINATOR_LOAD_IN_PROGRESS, before COORDINATOR_NOT_AVAILABLE
//	v3  flexible; generation and member (KIP-447)
//	v4  TRANSACTION_ABORTABLE
//	v5  the commit itself makes the offsets part of the transaction (KIP-890)
//	v6  topics by id; GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (KIP-1319)
type TxnOffsetCommit struct {
	Images  Images
	Groups  TxnGroups
	Configs Configs
}

// Key is TxnOffsetCommit.
func (*TxnOffsetCommit) Key() kmsg.Key { return kmsg.TxnOffsetCommit }

// Handle refuses what does not exist and passes the rest on.
func (h *TxnOffsetCommit) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.TxnOffsetCommitRequest](r)
	res := responseTo[*kmsg.TxnOffsetCommitResponse](r)
	res.Topics = []kmsg.TxnOffsetCommitResponseTopic{}
	rows := topicRows[kmsg.TxnOffsetCommitResponseTopic]{}
	add := func(row kmsg.TxnOffsetCommitResponseTopic) {
		if t := rows.add(&res.Topics, partKey{id: row.TopicID, topic: row.Topic}, row); t != nil {
			t.Partitions = append(t.Partitions, row.Partitions...)
		}
	}
	img := h.Images.Image()
	known := req.Topics[:0:0]
	for _, t := range req.Topics {
		topic, topicErr := named(img, req.Version >= 6, &t.Topic, &t.TopicID)
		row := kmsg.NewTxnOffsetCommitResponseTopic()
		row.Topic, row.TopicID = t.Topic, t.TopicID
		exist := t.Partitions[:0:0]
		for _, p := range t.Partitions {
			err := partitionError(topic, topicErr, p.Partition)
			if err == nil {
				exist = append(exist, p)
				continue
			}
			e := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			e.Partition, e.ErrorCode = p.Partition, err.Code
			row.Partitions = append(row.Partitions, e)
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
		committed := h.Groups.TxnCommit(c.creating(ctx), req, h.Configs.Effective().Bool(verificationKey))
		if len(res.Topics) == 0 { // Apache Kafka merges the rows of a topic only if it has refused some
			res.Topics = committed.Topics
		} else {
			for _, row := range committed.Topics {
				add(row)
			}
		}
	}
	if req.Version < 2 {
		for i := range res.Topics {
			for j := range res.Topics[i].Partitions {
				if c := &res.Topics[i].Partitions[j].ErrorCode; *c == kerr.CoordinatorLoadInProgress.Code {
					*c = kerr.CoordinatorNotAvailable.Code
				}
			}
		}
	}
	return reply(res)
}
