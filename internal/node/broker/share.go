package broker

import (
	"fmt"

	"weir/internal/common/base/loggers"
	"weir/internal/node/api"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestore"
	"weir/internal/node/share/delivery"
)

// openShareState creates the share coordinator and its client.
func (b *Broker) openShareState() {
	s, logger := b.o.Static, b.log(loggers.Coordinator)
	topic := api.NewCoordinated(nil, api.ShareStateTopic(s))
	b.shareState = sharestore.New(sharestore.Options{
		NodeID: b.o.Node.NodeID, Image: b.image, CatchUp: b.quorum.CatchUp,
		CreateTopic: func() { topic.CreateTopic(b.clock, b.quorum.Images(), b.quorum, logger) },
		Connect:     b.connectCoordinator,
		Buffers:     b.buffers, Clock: b.clock, Logger: logger,
	}.WithSettings(s))
}

// openDelivery creates what serves share groups from the partitions that this broker leads.
func (b *Broker) openDelivery() {
	clientID := fmt.Sprintf("broker-%d-dead-letters", b.o.Node.NodeID)
	b.delivery = delivery.New(delivery.Options{
		Store: b.shareState.Client, Image: b.image, Config: b.eff, Clock: b.clock, Logger: b.log(loggers.Coordinator),
		Connect: func(node int32) coordinator.Node { return b.peers.Connect(node, clientID) }, Controller: b.quorum, Buffers: b.buffers,
		Remote: b.tiering.remote(),
	}.WithSettings(b.o.Static))
}
