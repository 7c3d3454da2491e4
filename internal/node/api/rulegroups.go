package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/group/classic"
)

// Rules of the APIs for groups and their members.

func (*FindCoordinator) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.FindCoordinatorRequest, next executor) wire.Response {
		check := func(key *string) error {
			switch {
			case req.CoordinatorType == groupCoordinator:
				return c.checkGroup(kmsg.ACLOperationDescribe, *key)
			case req.CoordinatorType == txnCoordinator:
				return c.checkTxn(kmsg.ACLOperationDescribe, *key)
			case req.CoordinatorType == shareCoordinator && req.Version >= 6:
				return c.checkCluster(kmsg.ACLOperationClusterAction)
			}
			return nil // no such coordinator exists
		}
		if req.Version < 4 {
			if err := check(&req.CoordinatorKey); err != nil {
				return reply(&kmsg.FindCoordinatorResponse{
					Version: req.Version, ErrorCode: code(err), ErrorMessage: messageOf(err), NodeID: -1, Port: -1,
				})
			}
			return next.Handle(ctx, c, req)
		}
		refused := withhold(&req.CoordinatorKeys, check)
		return handleRest(ctx, c, req, len(req.CoordinatorKeys), next, func(res *kmsg.FindCoordinatorResponse) {
			for _, d := range refused {
				row := kmsg.FindCoordinatorResponseCoordinator{Key: d.row, NodeID: -1, Port: -1, ErrorCode: code(d.err)}
				row.ErrorMessage = new("")
				if req.CoordinatorType == shareCoordinator {
					row.ErrorMessage = messageOf(d.err)
				}
				res.Coordinators = append(res.Coordinators, row)
			}
		})
	})
}

func (*JoinGroup) rule() rule {
	return whole(func(c *Call, req *kmsg.JoinGroupRequest) error { return c.checkGroup(kmsg.ACLOperationRead, req.Group) },
		func(req *kmsg.JoinGroupRequest, err error) kmsg.Response {
			return classic.RefusedJoin(req.Version, "", kind(err))
		})
}

func (*SyncGroup) rule() rule {
	return whole(func(c *Call, req *kmsg.SyncGroupRequest) error {
		if lacksProtocol(req) {
			return kerr.InconsistentGroupProtocol
		}
		return c.checkGroup(kmsg.ACLOperationRead, req.Group)
	}, refusedSync)
}

func (*Heartbeat) rule() rule {
	return whole(func(c *Call, req *kmsg.HeartbeatRequest) error { return c.checkGroup(kmsg.ACLOperationRead, req.Group) },
		func(req *kmsg.HeartbeatRequest, err error) kmsg.Response {
			return &kmsg.HeartbeatResponse{Version: req.Version, ErrorCode: code(err)}
		})
}

func (*LeaveGroup) rule() rule {
	return whole(func(c *Call, req *kmsg.LeaveGroupRequest) error {
		return c.checkGroup(kmsg.ACLOperationRead, req.Group)
	},
		func(req *kmsg.LeaveGroupRequest, err error) kmsg.Response {
			return &kmsg.LeaveGroupResponse{Version: req.Version, ErrorCode: code(err)}
		})
}

func (*DescribeGroups) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DescribeGroupsRequest, next executor) wire.Response {
		refused := withhold(&req.Groups, func(id *string) error { return c.checkGroup(kmsg.ACLOperationDescribe, *id) })
		return handleRest(ctx, c, req, len(req.Groups), next, func(res *kmsg.DescribeGroupsResponse) {
			var rows []kmsg.DescribeGroupsResponseGroup
			for _, d := range refused {
				rows = append(rows,
					kmsg.DescribeGroupsResponseGroup{Group: d.row, ErrorCode: code(d.err), AuthorizedOperations: operationsNotAsked})
			}
			res.Groups = slices.Insert(res.Groups, 0, rows...)
		})
	})
}

func (*ListGroups) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.ListGroupsRequest, next executor) wire.Response {
		if c.permitsCluster(kmsg.ACLOperationDescribe) {
			return next.Handle(ctx, c, req)
		}
		return amend(next.Handle(ctx, c, req), func(res *kmsg.ListGroupsResponse) {
			res.Groups = slices.DeleteFunc(res.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
				return !c.permits(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, g.Group)
			})
		})
	})
}

func (*DeleteGroups) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DeleteGroupsRequest, next executor) wire.Response {
		refused := withhold(&req.Groups, func(id *string) error { return c.checkGroup(kmsg.ACLOperationDelete, *id) })
		return handleRest(ctx, c, req, len(req.Groups), next, func(res *kmsg.DeleteGroupsResponse) {
			for d := range distinct(refused, func(id *string) string { return *id }) {
				res.Groups = append(res.Groups, kmsg.DeleteGroupsResponseGroup{Group: d.row, ErrorCode: code(d.err)})
			}
		})
	})
}

// The topics behind a regular expression are checked by the coordinator, when it resolves the expression.
func (h *ConsumerGroupHeartbeat) rule() rule {
	return whole(func(c *Call, req *kmsg.ConsumerGroupHeartbeatRequest) error {
		if !h.Enabled() {
			return kerr.UnsupportedVersion
		}
		if err := c.checkGroup(kmsg.ACLOperationRead, req.Group); err != nil {
			return err
		}
		return c.checkDescribeAll(req.SubscribedTopicNames)
	}, func(req *kmsg.ConsumerGroupHeartbeatRequest, err error) kmsg.Response {
		return &kmsg.ConsumerGroupHeartbeatResponse{Version: req.Version, ErrorCode: code(err)}
	})
}

// checkDescribeAll returns the first denial of DESCRIBE on the topics.
func (c *Call) checkDescribeAll(topics []string) error {
	for _, topic := range topics {
		if err := c.checkTopic(kmsg.ACLOperationDescribe, topic); err != nil {
			return err
		}
	}
	return nil
}

var errAssignmentDenied = refuse(kerr.TopicAuthorizationFailed,
	"The group has described topic(s) that the client is not authorized to describe.")

func (h *ConsumerGroupDescribe) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.ConsumerGroupDescribeRequest, next executor) wire.Response {
		refused := withhold(&req.Groups, func(id *string) error {
			if !h.Enabled() {
				return kerr.UnsupportedVersion
			}
			return c.checkGroup(kmsg.ACLOperationDescribe, *id)
		})
		row := func(id string, err error, message *string) kmsg.ConsumerGroupDescribeResponseGroup {
			return kmsg.ConsumerGroupDescribeResponseGroup{
				Group: id, ErrorCode: code(err), ErrorMessage: message, AuthorizedOperations: operationsNotAsked,
			}
		}
		return handleRest(ctx, c, req, len(req.Groups), next, func(res *kmsg.ConsumerGroupDescribeResponse) {
			var rows []kmsg.ConsumerGroupDescribeResponseGroup
			for _, d := range refused {
				rows = append(rows, row(d.row, d.err, nil))
			}
			for _, g := range res.Groups {
				if !c.mayDescribeAssignments(&g) {
					g = row(g.Group, errAssignmentDenied, messageOf(errAssignmentDenied))
				}
				rows = append(rows, g)
			}
			res.Groups = rows
		})
	})
}

func (c *Call) mayDescribeAssignments(g *kmsg.ConsumerGroupDescribeResponseGroup) bool {
	for i := range g.Members {
		for _, a := range [...]*kmsg.Assignment{&g.Members[i].Assignment, &g.Members[i].TargetAssignment} {
			for _, t := range a.TopicPartitions {
				if c.checkTopic(kmsg.ACLOperationDescribe, t.Topic) != nil {
					return false
				}
			}
		}
	}
	return true
}
