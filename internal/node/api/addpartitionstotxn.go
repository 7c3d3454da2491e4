package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/storage/checkpoint"
)

// AddPartitionsToTxn makes partitions part of a producer's transaction (API key
// 24), versions 0–5. Either all of them become part of it or none. A partition that is
// named twice has one row in the answer.
//
//	v2  PRODUCER_FENCED; before, INVALID_PRODUCER_EPOCH
//	v3  flexible
//	v4  from brokers: several transactions, which may be to verify only (KIP-890)
//	v5  of clients under transaction.version 2
type AddPartitionsToTxn struct {
	Images   Images
	Replicas Replicas
	Txns     TxnProducers
	Clock    clock.Clock
}

// Key is AddPartitionsToTxn.
func (*AddPartitionsToTxn) Key() kmsg.Key { return kmsg.AddPartitionsToTxn }

// Handle asks the coordinator for each transaction, for all at once.
func (h *AddPartitionsToTxn) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.AddPartitionsToTxnRequest](r)
	res := responseTo[*kmsg.AddPartitionsToTxnResponse](r)
	if req.Version < 4 {
		one := kmsg.AddPartitionsToTxnRequestTransaction{
			TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch,
		}
		for _, t := range req.Topics {
			one.Topics = append(one.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic(t))
		}
		for _, t := range h.transaction(c.creating(ctx), req.Version, &one).Topics {
			row := kmsg.NewAddPartitionsToTxnResponseTopic()
			row.Topic = t.Topic
			for _, p := range t.Partitions {
				row.Partitions = append(row.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition(p))
			}
			res.Topics = append(res.Topics, row)
		}
		return reply(res)
	}
	res.Transactions = make([]kmsg.AddPartitionsToTxnResponseTransaction, len(req.Transactions))
	clock.All(h.Clock, len(req.Transactions), addAtOnce, func(i int) {
		res.Transactions[i] = h.transaction(ctx, req.Version, &req.Transactions[i])
	})
	return reply(res)
}

// addAtOnce is how many transactions of one request are asked for at a time.
const addAtOnce = 64

func (h *AddPartitionsToTxn) transaction(ctx context.Context, version int16, q *kmsg.AddPartitionsToTxnRequestTransaction) kmsg.AddPartitionsToTxnResponseTransaction {
	var ps []checkpoint.TopicPartition
	once := once{}
	for i := range q.Topics {
		t := &q.Topics[i]
		t.Partitions = once.of(t.Topic, t.Partitions)
		for _, p := range t.Partitions {
			ps = append(ps, checkpoint.TopicPartition{Topic: t.Topic, Partition: p})
		}
	}
	rows := h.answer(ctx, version, q, ps)
	out := kmsg.NewAddPartitionsToTxnResponseTransaction()
	out.TransactionalID = q.TransactionalID
	for _, t := range q.Topics {
		row := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
		row.Topic = t.Topic
		for _, p := range t.Partitions {
			e := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			e.Partition, e.ErrorCode = p, rows[0]
			rows = rows[1:]
			row.Partitions = append(row.Partitions, e)
		}
		out.Topics = append(out.Topics, row)
	}
	return out
}

// once is the partitions that a request has named.
type once map[checkpoint.TopicPartition]struct{}

// of drops those partitions of a topic that were named before, in place.
func (o once) of(topic string, partitions []int32) []int32 {
	return slices.DeleteFunc(partitions, func(p int32) bool {
		tp := checkpoint.TopicPartition{Topic: topic, Partition: p}
		_, again := o[tp]
		o[tp] = struct{}{}
		return again
	})
}

// answer gives the code of each partition.
func (h *AddPartitionsToTxn) answer(ctx context.Context, version int16, q *kmsg.AddPartitionsToTxnRequestTransaction, ps []checkpoint.TopicPartition) []int16 {
	out := make([]int16, len(ps))
	img, missing := h.Images.Image(), false
	for i, p := range ps {
		if !existing(img, p) {
			out[i], missing = kerr.UnknownTopicOrPartition.Code, true
		} else if err := refuseMirror(img, p.Topic); err != nil && !q.VerifyOnly {
			out[i], missing = err.Code, true
		}
	}
	if missing {
		for i := range out {
			if out[i] == 0 {
				out[i] = kerr.OperationNotAttempted.Code
			}
		}
		return out
	}
	fill := func(err *kerr.Error) {
		for i := range out {
			out[i] = fencedBefore(err, version, 2)
		}
	}
	if q.VerifyOnly {
		rows, err := h.Txns.Verify(ctx, q.TransactionalID, q.ProducerID, q.ProducerEpoch, ps)
		fill(err)
		for i, row := range rows {
			if row != nil {
				out[i] = row.Code
			}
		}
		return out
	}
	if !h.reserveProducerID(ctx, img, q, ps) {
		fill(kerr.CoordinatorLoadInProgress)
		return out
	}
	clientVersion := int16(0)
	if version >= 5 {
		clientVersion = 2
	}
	fill(h.Txns.Add(ctx, q.TransactionalID, q.ProducerID, q.ProducerEpoch, ps, clientVersion))
	return out
}
