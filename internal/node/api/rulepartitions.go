package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/policy"
)

// Rules of the APIs that read and write partitions.

func (p *Produce) rule() rule { return guarded(p.guard) }

// checkProduce keeps a user who may write to all topics from adding versions past the owners of their schemas.
func (c *Call) checkProduce(img *image.Image, topic string) error {
	if err := c.checkTopic(kmsg.ACLOperationWrite, topic); err != nil || topic != config.RegistryTopic {
		return err
	}
	return c.checkRegistryWrite(img)
}

// checkRegistryWrite is apart because its loop allocates, even where it is not reached.
func (c *Call) checkRegistryWrite(img *image.Image) error {
	for range policy.ListEnforced(img) {
		return c.checkTopic(kmsg.ACLOperationAlterConfigs, config.RegistryTopic)
	}
	return nil
}

func (p *Produce) guard(ctx context.Context, c *Call, req *kmsg.ProduceRequest, next executor) wire.Response {
	var txnErr error
	if transactional(req) {
		if txnErr = errTxnDenied; req.TransactionID != nil {
			txnErr = c.checkTxn(kmsg.ACLOperationWrite, *req.TransactionID)
		}
	}
	img := p.Images.Image()
	refused := withhold(&req.Topics, func(t *kmsg.ProduceRequestTopic) error {
		switch {
		case txnErr != nil:
			return txnErr
		case req.Version < 13:
			return c.checkProduce(img, t.Topic)
		}
		topic, isKnown := img.TopicByID(t.TopicID)
		if !isKnown { // the handler may see a later image that knows it
			return kerr.UnknownTopicID
		}
		return c.checkProduce(img, topic.Name)
	})
	if refused == nil {
		return next.Handle(ctx, c, req)
	}
	for _, t := range refused { // an unknown topic id is retriable
		for i := range t.row.Partitions {
			p.noteOutcome(identifyBatch(&t.row, &t.row.Partitions[i]), code(t.err))
		}
	}
	rows := refusedProduce(refused) // built first: a response that waits for the commit must not hold the records
	res := handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.ProduceResponse) { res.Topics = append(res.Topics, rows...) })
	if req.Acks == 0 {
		return wire.Fail{Err: errors.New("produce with acks=0 failed: " + refused[0].err.Error())}
	}
	return res
}

func refusedProduce(refused []denied[kmsg.ProduceRequestTopic]) []kmsg.ProduceResponseTopic {
	rows := make([]kmsg.ProduceResponseTopic, len(refused))
	for i, d := range refused {
		rows[i].Topic, rows[i].TopicID = d.row.Topic, d.row.TopicID
		for _, q := range d.row.Partitions {
			p := kmsg.NewProduceResponseTopicPartition()
			p.Partition, p.ErrorCode, p.BaseOffset, p.LogStartOffset = q.Partition, code(d.err), -1, -1
			rows[i].Partitions = append(rows[i].Partitions, p)
		}
	}
	return rows
}

// A follower needs CLUSTER_ACTION. A consumer's partitions are mostly not in the request but in its session, so each is
// checked when it is read (fetchPart.authorize).
func (*Fetch) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.FetchRequest, next executor) wire.Response {
		if asksAsFollower(req) && c.checkCluster(kmsg.ACLOperationClusterAction) != nil {
			return refusedFollower(req)
		}
		return next.Handle(ctx, c, req)
	})
}

func refusedFollower(req *kmsg.FetchRequest) *wire.FetchResponse {
	res := &wire.FetchResponse{Version: req.Version}
	for _, t := range req.Topics {
		row := wire.FetchTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, q := range t.Partitions {
			p := wire.NewFetchPartition(q.Partition)
			p.ErrorCode, p.HighWatermark, p.AbortedTransactions = kerr.TopicAuthorizationFailed.Code, -1, []wire.AbortedTransaction{}
			row.Partitions = append(row.Partitions, p)
		}
		res.Topics = append(res.Topics, row)
	}
	return res
}

// authorize checks a consumer's right to read a partition, which must then be resolved in the same image.
func (p *fetchPart) authorize(c *Call, img *image.Image) error {
	if p.s.usesIDs {
		return c.checkTopicID(kmsg.ACLOperationRead, img, p.key.id)
	}
	return c.checkTopic(kmsg.ACLOperationRead, p.key.topic)
}

// reauthorize queues the partitions that a consumer may no longer read, so that it learns of a removed ACL even if they are idle.
// ACLs change only with the image, and groups with a login.
func (s *fetchSession) reauthorize(c *Call, img *image.Image) {
	groups := c.Subject().Principal.Groups
	if s.authorizedAt == img.Provenance.Offset && s.authorizedGroups == groups {
		return
	}
	s.authorizedAt, s.authorizedGroups = img.Provenance.Offset, groups
	for _, p := range s.parts {
		if p.topic != "" && !c.permits(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, p.topic) {
			s.enqueue(p)
		}
	}
}

func (*ListOffsets) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.ListOffsetsRequest, next executor) wire.Response {
		refused := withhold(&req.Topics, func(t *kmsg.ListOffsetsRequestTopic) error {
			return c.checkTopic(kmsg.ACLOperationDescribe, t.Topic)
		})
		return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.ListOffsetsResponse) {
			for _, d := range refused {
				row := kmsg.ListOffsetsResponseTopic{Topic: d.row.Topic}
				for _, q := range d.row.Partitions {
					row.Partitions = append(row.Partitions, kmsg.ListOffsetsResponseTopicPartition{
						Partition: q.Partition, ErrorCode: code(d.err), Offset: -1, Timestamp: -1, LeaderEpoch: -1,
					})
				}
				res.Topics = append(res.Topics, row)
			}
		})
	})
}

func (*OffsetForLeaderEpoch) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.OffsetForLeaderEpochRequest, next executor) wire.Response {
		if c.permitsCluster(kmsg.ACLOperationClusterAction) {
			return next.Handle(ctx, c, req)
		}
		refused := withhold(&req.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) error {
			return c.checkTopic(kmsg.ACLOperationDescribe, t.Topic)
		})
		return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.OffsetForLeaderEpochResponse) {
			for _, d := range refused {
				row := kmsg.OffsetForLeaderEpochResponseTopic{Topic: d.row.Topic}
				for _, q := range d.row.Partitions {
					row.Partitions = append(row.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{
						Partition: q.Partition, ErrorCode: code(d.err), LeaderEpoch: -1, EndOffset: -1,
					})
				}
				res.Topics = append(res.Topics, row)
			}
		})
	})
}

func (*DeleteRecords) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DeleteRecordsRequest, next executor) wire.Response {
		refused := withhold(&req.Topics, func(t *kmsg.DeleteRecordsRequestTopic) error {
			return c.checkTopic(kmsg.ACLOperationDelete, t.Topic)
		})
		return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.DeleteRecordsResponse) {
			for _, d := range refused {
				row := kmsg.DeleteRecordsResponseTopic{Topic: d.row.Topic}
				for _, q := range d.row.Partitions {
					row.Partitions = append(row.Partitions, kmsg.DeleteRecordsResponseTopicPartition{
						Partition: q.Partition, ErrorCode: code(d.err), LowWatermark: -1,
					})
				}
				res.Topics = append(res.Topics, row)
			}
		})
	})
}

func (*DescribeProducers) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DescribeProducersRequest, next executor) wire.Response {
		refused := withhold(&req.Topics, func(t *kmsg.DescribeProducersRequestTopic) error {
			if err := checkTopicName(t.Topic); err != nil {
				return err
			}
			return c.checkTopic(kmsg.ACLOperationRead, t.Topic)
		})
		return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.DescribeProducersResponse) {
			for _, d := range refused {
				row, message := kmsg.DescribeProducersResponseTopic{Topic: d.row.Topic}, messageOf(d.err)
				for _, p := range d.row.Partitions {
					row.Partitions = append(row.Partitions, kmsg.DescribeProducersResponseTopicPartition{
						Partition: p, ErrorCode: code(d.err), ErrorMessage: message,
					})
				}
				res.Topics = append(res.Topics, row)
			}
		})
	})
}
