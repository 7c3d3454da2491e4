package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/api"
	"weir/internal/node/coordinator/txnruntime"
)

// openTxns makes the transaction coordinator. It leads what package replication tells it.
func (b *Broker) openTxns() {
	b.ids = &api.ProducerIDs{
		Controller: b.quorum, NodeID: b.o.Node.NodeID, Epoch: func() int64 { return b.lifecycle.Epoch() }, Images: b.quorum.Images(),
		Clock: b.clock, Waits: b.waits,
	}
	b.markers = &api.Markers{Images: b.quorum.Images(), Clock: b.clock}
	b.txns = txnruntime.New(adjust(b, txnruntime.Options{
		NodeID: b.o.Node.NodeID, Image: b.image, NewID: b.ids.Next, FencedItself: b.hasFencedItself,
		Connect: b.connectCoordinator,
		Write:   b.writeMarkers, Leaders: b.markers, CatchUp: b.quorum.CatchUp, CatchUpForClient: b.waits.CatchUp,
		Buffers: b.buffers, Clock: b.clock, ClockGuard: b.clockGuard, Logger: b.logger,
		Pool: b.state.txns,
	}.WithSettings(b.o.Static)))
	b.quorum.Subscribe(b.txns)
}

// openMarkers completes what writes markers into this broker's partitions.
func (b *Broker) openMarkers() {
	b.markers.Replicas, b.markers.Groups = b.servedReplicas(), b.groups
	b.markers.Configure(b.o.Static)
}

// writeMarkers serves this broker's own coordinator. It returns nil if a handover has interrupted the request, so that
// a hung disk does not block the markers for the other disks. The coordinator then retries.
func (b *Broker) writeMarkers(ctx context.Context, req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
	var res *kmsg.WriteTxnMarkersResponse
	completed := b.watchdog.Interruptible(ctx, func(ctx context.Context) { res = b.markers.Write(ctx, req) })
	if !completed {
		return nil
	}
	return res
}
