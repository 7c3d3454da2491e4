package broker

import (
	"context"

	"weir/internal/node/metadata/quorum"
)

// Quorum returns the node's view of the cluster and its way to the active controller, for a program that embeds the node.
func (b *Broker) Quorum() *quorum.Node { return b.quorum }

// Kill ends the node as the death of its process would: connections are cut, no leadership is handed over, and no
// checkpoint or clean-shutdown marker is written. It replaces Shutdown. The error includes that of a part that had failed.
func (b *Broker) Kill() error {
	expired, cancel := context.WithCancel(context.Background())
	cancel()
	return b.stop(expired, killed)
}
