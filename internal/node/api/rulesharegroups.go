package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// Rules of the APIs for the members and offsets of share groups.

func (h *ShareGroupHeartbeat) rule() rule {
	return whole(func(c *Call, req *kmsg.ShareGroupHeartbeatRequest) error {
		if err := h.authorize(c, kmsg.ACLOperationRead, req.GroupID); err != nil {
			return err
		}
		return c.checkDescribeAll(req.SubscribedTopicNames)
	}, refusedShareHeartbeat)
}

func (h *ShareGroupDescribe) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.ShareGroupDescribeRequest, next executor) wire.Response {
		refused := withhold(&req.GroupIDs, func(id *string) error { return h.authorize(c, kmsg.ACLOperationDescribe, *id) })
		return handleRest(ctx, c, req, len(req.GroupIDs), next, func(res *kmsg.ShareGroupDescribeResponse) {
			var rows []kmsg.ShareGroupDescribeResponseGroup
			for _, d := range refused {
				rows = append(rows, refusedShareGroup(d.row, d.err))
			}
			for _, g := range res.Groups {
				if !c.mayDescribeShareAssignments(&g) {
					g = refusedShareGroup(g.GroupID, errAssignmentDenied)
					g.ErrorMessage = messageOf(errAssignmentDenied)
				}
				rows = append(rows, g)
			}
			res.Groups = rows
		})
	})
}

func (c *Call) mayDescribeShareAssignments(g *kmsg.ShareGroupDescribeResponseGroup) bool {
	for i := range g.Members {
		for _, t := range g.Members[i].Assignment.TopicPartitions {
			if c.checkTopic(kmsg.ACLOperationDescribe, t.Topic) != nil {
				return false
			}
		}
	}
	return true
}

// The handler checks the topics, as a request need not name them.
func (h *DescribeShareGroupOffsets) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DescribeShareGroupOffsetsRequest, next executor) wire.Response {
		refused := withhold(&req.Groups, func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) error {
			return h.authorize(c, kmsg.ACLOperationDescribe, g.GroupID)
		})
		return handleRest(ctx, c, req, len(req.Groups), next, func(res *kmsg.DescribeShareGroupOffsetsResponse) {
			for _, d := range refused {
				res.Groups = append(res.Groups, shareOffsetsGroup{GroupID: d.row.GroupID, ErrorCode: code(d.err)})
			}
		})
	})
}

func (h *AlterShareGroupOffsets) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.AlterShareGroupOffsetsRequest, next executor) wire.Response {
		if err := h.authorize(c, kmsg.ACLOperationRead, req.GroupID); err != nil {
			return reply(refusedShareAlter(req, err))
		}
		refused := withhold(&req.Topics, func(t *kmsg.AlterShareGroupOffsetsRequestTopic) error {
			return c.checkTopic(kmsg.ACLOperationRead, t.Topic)
		})
		return amend(next.Handle(ctx, c, req), func(res *kmsg.AlterShareGroupOffsetsResponse) {
			if res.ErrorCode != 0 {
				return
			}
			for _, d := range refused {
				row := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: d.row.Topic}
				out := kmsg.AlterShareGroupOffsetsResponseTopicPartition{ErrorCode: code(d.err), ErrorMessage: messageOf(d.err)}
				for _, p := range d.row.Partitions {
					out.Partition = p.Partition
					row.Partitions = append(row.Partitions, out)
				}
				res.Topics = append(res.Topics, row)
			}
		})
	})
}

func (h *DeleteShareGroupOffsets) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DeleteShareGroupOffsetsRequest, next executor) wire.Response {
		if err := h.authorize(c, kmsg.ACLOperationDelete, req.GroupID); err != nil {
			return reply(refusedShareDelete(req, err))
		}
		refused := withhold(&req.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) error {
			return c.checkTopic(kmsg.ACLOperationRead, t.Topic)
		})
		return amend(next.Handle(ctx, c, req), func(res *kmsg.DeleteShareGroupOffsetsResponse) {
			if res.ErrorCode != 0 {
				return
			}
			for _, d := range refused {
				row := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: d.row.Topic, ErrorCode: code(d.err), ErrorMessage: messageOf(d.err)}
				res.Topics = append(res.Topics, row)
			}
		})
	})
}
