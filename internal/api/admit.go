package api

import (
	"context"

	"weir/internal/base/limit"
	"weir/internal/protocol/batch"
	"weir/internal/replication/partition"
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

// admitProducer returns a *limit.FullError if the node has no room for a batch's producer on a partition that it leads.
func (c *Call) admitProducer(r *partition.Replica, b batch.Batch) error {
	if !b.HasProducerID() || !r.Status().Leading {
		return nil
	}
	return r.Log().AdmitProducer(c.creator, b.ProducerID(), b.ProducerEpoch(), b.BaseSequence())
}
