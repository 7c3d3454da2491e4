package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/txn"
	"weir/internal/node/coordinator/txnruntime"
)

// InitProducerID hands out producer ids (API key 22), versions 0–5.
//
//	v2  flexible
//	v3  the client's present id and epoch (KIP-360)
//	v4  PRODUCER_FENCED; before, INVALID_PRODUCER_EPOCH
//	v5  TRANSACTION_ABORTABLE
type InitProducerID struct {
	IDs  *ProducerIDs
	Txns TxnProducers
}

// Key is InitProducerId.
func (*InitProducerID) Key() kmsg.Key { return kmsg.InitProducerID }

// Handle gives an idempotent producer a fresh id with epoch 0, whatever it had before,
// and one with a transactional id what its coordinator says.
func (h *InitProducerID) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.InitProducerIDRequest](r)
	res := responseTo[*kmsg.InitProducerIDResponse](r)
	res.ProducerID, res.ProducerEpoch = -1, -1
	switch {
	case req.Version >= 3 && (req.ProducerID < 0) != (req.ProducerEpoch < 0),
		req.TransactionalID != nil && *req.TransactionalID == "":
		res.ErrorCode = kerr.InvalidRequest.Code
	case req.TransactionalID != nil:
		was := txn.NoIdentity()
		if req.Version >= 3 {
			was = txn.Identity{ProducerID: req.ProducerID, Epoch: req.ProducerEpoch}
		}
		if c.changes != nil && was == txn.NoIdentity() {
			ctx = txnruntime.OnAbort(ctx, func() { c.changes.WriteTakeover(ctx, c.sender(), *req.TransactionalID) })
		}
		is, err := h.Txns.Init(c.creating(ctx), *req.TransactionalID, req.TransactionTimeoutMillis, was)
		res.ProducerID, res.ProducerEpoch, res.ErrorCode = is.ProducerID, is.Epoch, fencedBefore(err, req.Version, 4)
	default:
		id, err := h.IDs.Next(ctx)
		if err != nil {
			res.ErrorCode = kerr.CoordinatorLoadInProgress.Code // Kafka's answer while it waits for a block
			break
		}
		res.ProducerID, res.ProducerEpoch = id, 0
	}
	return reply(res)
}
