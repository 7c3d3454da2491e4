package api

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/sharestate"
)

// ShareCoordinator stores the state of share partitions.
type ShareCoordinator interface {
	// Serve returns one result for each request.
	Serve(ctx context.Context, reqs []sharestate.Request) []sharestate.Result
	// Partition returns the partition of __share_group_state for a key of FindCoordinator.
	Partition(key string) int32
}

// InitializeShareGroupState creates or resets the state of share partitions (API key 83), version 0.
type InitializeShareGroupState struct{ shareStateAPI }

// ReadShareGroupState returns the state of share partitions to their leader and fences earlier leaders (API key 84), version 0.
//
// Unlike in Apache Kafka, an unchanged leader epoch is stored again after an initialization.
type ReadShareGroupState struct{ shareStateAPI }

// WriteShareGroupState stores changes to the state of share partitions (API key 85), versions 0–1.
//
//	v1  the delivery-complete count (KIP-1226)
//
// Unlike in Apache Kafka, a write never lowers the start offset, and a batch that ends before it begins is not stored.
type WriteShareGroupState struct{ shareStateAPI }

// DeleteShareGroupState deletes the state of share partitions (API key 86), version 0.
type DeleteShareGroupState struct{ shareStateAPI }

// ReadShareGroupStateSummary returns the start offsets and epochs of share partitions (API key 87), versions 0–1.
//
//	v1  the delivery-complete count (KIP-1226)
type ReadShareGroupStateSummary struct{ shareStateAPI }

// shareStateHandlers returns the APIs through which brokers reach the share coordinator.
func (n *Node) shareStateHandlers() []Handler {
	return []Handler{
		&InitializeShareGroupState{shareStateAPI{kmsg.InitializeShareGroupState, n.ShareState}},
		&ReadShareGroupState{shareStateAPI{kmsg.ReadShareGroupState, n.ShareState}},
		&WriteShareGroupState{shareStateAPI{kmsg.WriteShareGroupState, n.ShareState}},
		&DeleteShareGroupState{shareStateAPI{kmsg.DeleteShareGroupState, n.ShareState}},
		&ReadShareGroupStateSummary{shareStateAPI{kmsg.ReadShareGroupStateSummary, n.ShareState}},
	}
}

// maxShareKeyBytes bounds the group id's length times the rows of one request: the key of every row repeats the id.
const maxShareKeyBytes = 16 << 20

// shareRowCost is the memory that a row takes beyond the charge for every entry: it is an operation of its own, with a timer and a result.
const shareRowCost = 600

// shareStateAPI is the handler of all five APIs.
type shareStateAPI struct {
	key         kmsg.Key
	coordinator ShareCoordinator
}

// Key returns the API.
func (h *shareStateAPI) Key() kmsg.Key { return h.key }

// Handle runs each row of the request on its own. As in Apache Kafka, a malformed request gets a response without rows.
func (h *shareStateAPI) Handle(ctx context.Context, c *Call, req kmsg.Request) wire.Response {
	reqs, wellFormed := sharestate.SplitRequest(req)
	if !wellFormed {
		return reply(req.ResponseKind())
	}
	if size := len(reqs) * len(reqs[0].Key.Group); size > maxShareKeyBytes {
		tooLarge := sharestate.Failure(kerr.InvalidRequest)
		tooLarge.Message = fmt.Sprintf("The keys of the request take %d bytes; the limit is %d.", size, maxShareKeyBytes)
		return reply(shareStateResponse(req, reqs, func(int) sharestate.Result { return tooLarge }))
	}
	if err := c.Conn.Reserve(int64(len(reqs)) * shareRowCost); err != nil {
		return wire.Fail{Err: err}
	}
	results := h.coordinator.Serve(ctx, reqs)
	return reply(shareStateResponse(req, reqs, func(i int) sharestate.Result { return results[i] }))
}

func (*shareStateAPI) rule() rule {
	return onCluster(kmsg.ACLOperationClusterAction, func(req kmsg.Request, err error) kmsg.Response {
		reqs, _ := sharestate.SplitRequest(req)
		denial := sharestate.Failure(kind(err))
		return shareStateResponse(req, reqs, func(int) sharestate.Result { return denial })
	})
}

// shareStateResponse has one row for each share partition. For one that is named twice it reports the first error,
// where Apache Kafka reports the last result: a write that failed must not look stored.
func shareStateResponse(req kmsg.Request, reqs []sharestate.Request, result func(i int) sharestate.Result) kmsg.Response {
	rows := make([]sharestate.Row, 0, len(reqs))
	index := map[sharestate.Key]int{}
	for i := range reqs {
		k := reqs[i].Key
		k.Group = "" // the same in every row, and costly to hash
		if at, seen := index[k]; !seen {
			index[k], rows = len(rows), append(rows, sharestate.Row{Key: k, Result: result(i)})
		} else if rows[at].Err == nil {
			rows[at].Result = result(i)
		}
	}
	return sharestate.BuildResponse(req, rows)
}
