package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/api"
	"weir/internal/coordinator/txns"
	"weir/internal/replication"
	"weir/internal/replication/partition"
)

// openTxns makes the transaction coordinator. It leads what package replication tells it.
func (b *Broker) openTxns() {
	b.ids = &api.ProducerIDs{
		Controller: b.quorum, NodeID: b.o.Node.NodeID, Epoch: func() int64 { return b.lifecycle.Epoch() }, Images: b.quorum.Images(),
	}
	b.txns = txns.New(txns.Options{
		NodeID: b.o.Node.NodeID, Image: b.image, NewID: b.ids.Next,
		Connect: func(node int32, who string) txns.Node { return b.peers.Connect(node, who) },
		Write: func(ctx context.Context, q *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse {
			return b.markers.Write(ctx, q)
		},
		Buffers: b.buffers, Clock: b.clock, ClockGuard: b.clockGuard, Logger: b.logger,
	}.WithSettings(b.o.Static))
}

// openMarkers makes what writes markers into this broker's partitions.
func (b *Broker) openMarkers() {
	b.markers = &api.Markers{
		Images: b.quorum.Images(), Replicas: b.replicas, Groups: b.groups, Timeout: ms(int64(b.o.Static.Int("request.timeout.ms"))), Clock: b.clock,
	}
}

// wireTxns gives the handlers what transactions need.
func (b *Broker) wireTxns(n *api.Node) {
	s := b.o.Static
	n.Txns, n.IDs, n.Markers, n.TxnTopic = b.txns, b.ids, b.markers, api.TxnTopic(s)
	n.TxnBackoff = ms(int64(s.Int("add.partitions.to.txn.retry.backoff.ms")))
	n.TxnBackoffMax = min(ms(int64(s.Int("add.partitions.to.txn.retry.backoff.max.ms"))), ms(int64(s.Int("request.timeout.ms"))))
}

// leaderships tells every coordinator which replicas lead.
type leaderships []replication.Leaderships

// Leads is replication.Leaderships'.
func (l leaderships) Leads(r *partition.Replica, epoch int32) {
	for _, x := range l {
		x.Leads(r, epoch)
	}
}

// LeadsNot is replication.Leaderships'.
func (l leaderships) LeadsNot(r *partition.Replica) {
	for _, x := range l {
		x.LeadsNot(r)
	}
}
