package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// Rules of the APIs for committed offsets.

func (h *OffsetCommit) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.OffsetCommitRequest, next executor) wire.Response {
		img, groupErr := h.Images.Image(), c.checkGroup(kmsg.ACLOperationRead, req.Group)
		refused := withhold(&req.Topics, func(t *kmsg.OffsetCommitRequestTopic) error {
			switch {
			case groupErr != nil:
				return groupErr
			case req.Version >= 10:
				return c.checkTopicID(kmsg.ACLOperationRead, img, t.TopicID)
			}
			return c.checkTopic(kmsg.ACLOperationRead, t.Topic)
		})
		return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.OffsetCommitResponse) {
			var rows []kmsg.OffsetCommitResponseTopic
			for _, d := range refused {
				row := kmsg.OffsetCommitResponseTopic{Topic: d.row.Topic, TopicID: d.row.TopicID}
				for _, q := range d.row.Partitions {
					row.Partitions = append(row.Partitions,
						kmsg.OffsetCommitResponseTopicPartition{Partition: q.Partition, ErrorCode: code(d.err)})
				}
				rows = append(rows, row)
			}
			res.Topics = slices.Insert(res.Topics, 0, rows...)
		})
	})
}

func (h *TxnOffsetCommit) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.TxnOffsetCommitRequest, next executor) wire.Response {
		img, wholeErr := h.Images.Image(), c.checkTxnGroup(req.TransactionalID, req.Group)
		refused := withhold(&req.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) error {
			switch {
			case wholeErr != nil:
				return wholeErr
			case req.Version >= 6:
				return c.checkTopicID(kmsg.ACLOperationRead, img, t.TopicID)
			}
			return c.checkTopic(kmsg.ACLOperationRead, t.Topic)
		})
		return handleRest(ctx, c, req, len(req.Topics), next, func(res *kmsg.TxnOffsetCommitResponse) {
			var rows []kmsg.TxnOffsetCommitResponseTopic
			for _, d := range refused {
				row := kmsg.TxnOffsetCommitResponseTopic{Topic: d.row.Topic, TopicID: d.row.TopicID}
				for _, q := range d.row.Partitions {
					row.Partitions = append(row.Partitions,
						kmsg.TxnOffsetCommitResponseTopicPartition{Partition: q.Partition, ErrorCode: code(d.err)})
				}
				rows = append(rows, row)
			}
			res.Topics = slices.Insert(res.Topics, 0, rows...)
		})
	})
}

func (*OffsetDelete) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.OffsetDeleteRequest, next executor) wire.Response {
		if err := c.checkGroup(kmsg.ACLOperationDelete, req.Group); err != nil {
			return reply(&kmsg.OffsetDeleteResponse{Version: req.Version, ErrorCode: code(err)})
		}
		refused := withhold(&req.Topics, func(t *kmsg.OffsetDeleteRequestTopic) error {
			return c.checkTopic(kmsg.ACLOperationRead, t.Topic)
		})
		// The handler runs even if no topic is left: an error of the group comes first.
		return amend(next.Handle(ctx, c, req), func(res *kmsg.OffsetDeleteResponse) {
			if res.ErrorCode != 0 {
				return
			}
			var rows []kmsg.OffsetDeleteResponseTopic
			for _, d := range refused {
				row := kmsg.OffsetDeleteResponseTopic{Topic: d.row.Topic}
				for _, q := range d.row.Partitions {
					row.Partitions = append(row.Partitions,
						kmsg.OffsetDeleteResponseTopicPartition{Partition: q.Partition, ErrorCode: code(d.err)})
				}
				rows = append(rows, row)
			}
			res.Topics = slices.Insert(res.Topics, 0, rows...)
		})
	})
}

// All versions are a list of groups to the handler, which passes each through authorizedGroup.
func (*OffsetFetch) rule() rule { return listing() }

// authorizedGroup fetches the offsets of one group that the client may see.
func (h *OffsetFetch) authorizedGroup(
	ctx context.Context, c *Call, q *kmsg.OffsetFetchRequestGroup, req *kmsg.OffsetFetchRequest,
) kmsg.OffsetFetchResponseGroup {
	if c.authorizer == nil {
		return h.group(ctx, q, req.RequireStable, req.Version)
	}
	if err := c.checkGroup(kmsg.ACLOperationDescribe, q.Group); err != nil {
		return failedFetch(q, kind(err), req.Version)
	}
	img := h.Images.Image()
	refused := withhold(&q.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) error {
		if req.Version >= 10 {
			return c.checkTopicID(kmsg.ACLOperationDescribe, img, t.TopicID)
		}
		return c.checkTopic(kmsg.ACLOperationDescribe, t.Topic)
	})
	g := h.group(ctx, q, req.RequireStable, req.Version)
	if q.Topics == nil {
		g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return !c.seesTopic(t.Topic) })
	}
	if g.ErrorCode == 0 {
		for _, d := range refused {
			g.Topics = append(g.Topics, failedRow(d.row, kind(d.err)))
		}
	}
	return g
}
