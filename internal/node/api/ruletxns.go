package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/storage/checkpoint"
)

// Rules of the APIs for idempotence and transactions.

func (*InitProducerID) rule() rule {
	return whole(func(c *Call, req *kmsg.InitProducerIDRequest) error {
		switch {
		case req.TransactionalID != nil:
			return c.checkTxn(kmsg.ACLOperationWrite, *req.TransactionalID)
		case c.authorizer.PermitsAny(c.Subject(), kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic): // KIP-679
			return nil
		}
		return c.checkCluster(kmsg.ACLOperationIdempotentWrite)
	}, refusedInit)
}

func refusedInit(req *kmsg.InitProducerIDRequest, err error) kmsg.Response {
	return &kmsg.InitProducerIDResponse{Version: req.Version, ErrorCode: code(err), ProducerID: -1, ProducerEpoch: -1}
}

func (h *AddPartitionsToTxn) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.AddPartitionsToTxnRequest, next executor) wire.Response {
		if req.Version >= 4 { // only brokers send these
			if err := c.checkCluster(kmsg.ACLOperationClusterAction); err != nil {
				return reply(&kmsg.AddPartitionsToTxnResponse{Version: req.Version, ErrorCode: code(err)})
			}
			return next.Handle(ctx, c, req)
		}
		txnErr := c.checkTxn(kmsg.ACLOperationWrite, req.TransactionalID)
		errs := make([]error, len(req.Topics))
		for i, t := range req.Topics {
			switch {
			case txnErr != nil:
				errs[i] = txnErr
			case internal(t.Topic):
				errs[i] = errTopicDenied
			default:
				errs[i] = c.checkTopic(kmsg.ACLOperationWrite, t.Topic)
			}
		}
		if txnErr == nil && !slices.Contains(errs, errTopicDenied) {
			return next.Handle(ctx, c, req)
		}
		return reply(h.refuseAll(req, errs))
	})
}

// refuseAll responds to a request of which some topics are denied: no partition is added.
func (h *AddPartitionsToTxn) refuseAll(req *kmsg.AddPartitionsToTxnRequest, errs []error) kmsg.Response {
	res, img, seen := responseTo[*kmsg.AddPartitionsToTxnResponse](req), h.Images.Image(), once{}
	for i, t := range req.Topics {
		row := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, p := range seen.of(t.Topic, t.Partitions) {
			err := errs[i]
			if err == nil {
				if err = kerr.OperationNotAttempted; !existing(img, checkpoint.TopicPartition{Topic: t.Topic, Partition: p}) {
					err = kerr.UnknownTopicOrPartition
				}
			}
			row.Partitions = append(row.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: code(err)})
		}
		res.Topics = append(res.Topics, row)
	}
	return res
}

// checkTxnGroup checks the right to commit a group's offsets in a transaction.
func (c *Call) checkTxnGroup(id, group string) error {
	if err := c.checkTxn(kmsg.ACLOperationWrite, id); err != nil {
		return err
	}
	return c.checkGroup(kmsg.ACLOperationRead, group)
}

func (*AddOffsetsToTxn) rule() rule {
	return whole(func(c *Call, req *kmsg.AddOffsetsToTxnRequest) error {
		return c.checkTxnGroup(req.TransactionalID, req.Group)
	},
		func(req *kmsg.AddOffsetsToTxnRequest, err error) kmsg.Response {
			return &kmsg.AddOffsetsToTxnResponse{Version: req.Version, ErrorCode: code(err)}
		})
}

func (*EndTxn) rule() rule {
	return whole(func(c *Call, req *kmsg.EndTxnRequest) error {
		return c.checkTxn(kmsg.ACLOperationWrite, req.TransactionalID)
	},
		func(req *kmsg.EndTxnRequest, err error) kmsg.Response {
			return &kmsg.EndTxnResponse{Version: req.Version, ErrorCode: code(err), ProducerID: -1, ProducerEpoch: -1}
		})
}

func (*WriteTxnMarkers) rule() rule {
	return whole(func(c *Call, _ *kmsg.WriteTxnMarkersRequest) error {
		if c.permitsCluster(kmsg.ACLOperationAlter) { // an operator who aborts a hanging transaction
			return nil
		}
		return c.checkCluster(kmsg.ACLOperationClusterAction)
	}, func(req *kmsg.WriteTxnMarkersRequest, err error) kmsg.Response {
		res := responseTo[*kmsg.WriteTxnMarkersResponse](req)
		for _, m := range req.Markers {
			marker := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
			for _, t := range m.Topics {
				row := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					row.Partitions = append(row.Partitions,
						kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: p, ErrorCode: code(err)})
				}
				marker.Topics = append(marker.Topics, row)
			}
			res.Markers = append(res.Markers, marker)
		}
		return res
	})
}

func (*DescribeTransactions) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.DescribeTransactionsRequest, next executor) wire.Response {
		refused := withhold(&req.TransactionalIDs, func(id *string) error { return c.checkTxn(kmsg.ACLOperationDescribe, *id) })
		return handleRest(ctx, c, req, len(req.TransactionalIDs), next, func(res *kmsg.DescribeTransactionsResponse) {
			for i := range res.TransactionStates {
				s := &res.TransactionStates[i]
				s.Topics = slices.DeleteFunc(s.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
					return !c.seesTopic(t.Topic)
				})
			}
			for _, d := range refused {
				res.TransactionStates = append(res.TransactionStates,
					kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: d.row, ErrorCode: code(d.err)})
			}
		})
	})
}

func (*ListTransactions) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.ListTransactionsRequest, next executor) wire.Response {
		return amend(next.Handle(ctx, c, req), func(res *kmsg.ListTransactionsResponse) {
			res.TransactionStates = slices.DeleteFunc(res.TransactionStates, func(s kmsg.ListTransactionsResponseTransactionState) bool {
				return !c.permits(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, s.TransactionalID)
			})
		})
	})
}
