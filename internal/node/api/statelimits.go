package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
)

// creator returns the client as the limits on lasting state know it.
func (c *Call) creator() limit.Client {
	who := c.Subject()
	return limit.Client{Principal: who.Principal.String(), Address: who.Host.String(), ID: c.ClientID()}
}

// creating returns the context for a request that may add to a group or a transactional id.
func (c *Call) creating(ctx context.Context) context.Context {
	return limit.WithClient(ctx, c.creator())
}

// reserveProducerID takes a place for a batch's producer within the node's limit on producer ids, or returns a
// *limit.FullError. It does nothing on a partition that the node does not lead.
func (c *Call) reserveProducerID(r *partition.Replica, b batch.Batch) error {
	if !b.HasProducerID() || !r.Status().Leading {
		return nil
	}
	return r.Log().Producers().ReserveID(c.creator, b.ProducerID())
}

// reserveProducerID takes a place for a client's producer in this node's replicas of the partitions, and reports
// whether all had one. Refusing its batches is not enough: the marker, which cannot be refused, adds the producer to
// every partition of the transaction.
func (h *AddPartitionsToTxn) reserveProducerID(
	ctx context.Context, img *image.Image, q *kmsg.AddPartitionsToTxnRequestTransaction, ps []checkpoint.TopicPartition,
) bool {
	client, ok := limit.ClientOf(ctx)
	if !ok {
		return true // a leader asks, which has reserved the place
	}
	findClient := func() limit.Client { return client }
	for _, p := range ps {
		t, _ := img.Topic(p.Topic)
		r, elsewhere := h.Replicas.Replica(t.ID, p.Partition)
		if elsewhere == nil && r.Log().Producers().ReserveID(findClient, q.ProducerID) != nil {
			return false
		}
	}
	return true
}
