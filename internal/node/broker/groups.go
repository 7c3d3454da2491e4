package broker

import (
	"context"
	"fmt"

	"weir/internal/common/base/loggers"
	"weir/internal/node/api"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
)

// openGroups makes the group coordinator. It leads what package replication tells it.
func (b *Broker) openGroups() error {
	clientID := fmt.Sprintf("broker-%d-offsets", b.o.Node.NodeID)
	o, err := groupruntime.Options{
		NodeID: b.o.Node.NodeID,
		Image:  b.image, CatchUp: b.quorum.CatchUp, Txns: b.txns, ShareState: b.shareState.Client,
		Buffers: b.buffers, Clock: b.clock, ClockGuard: b.clockGuard, Rand: b.o.Rand(), Logger: b.log(loggers.Coordinator),
		Pool: b.state.groups, Limits: b.limits, FencedItself: b.hasFencedItself,
		Connect: func(node int32) coordinator.Node { return b.connectCoordinator(node, clientID) },
	}.WithSettings(b.o.Static, b.eff)
	if err != nil {
		return err
	}
	b.groups = groupruntime.New(adjust(b, o))
	return nil
}

func (b *Broker) connectCoordinator(node int32, clientID string) coordinator.Node {
	if node == b.o.Node.NodeID {
		return &api.LocalNode{Images: b.quorum.Images(), Replicas: b.replicas, Clock: b.clock}
	}
	return b.peers.Connect(node, clientID)
}

func (b *Broker) shareGroupAPIs() api.ShareGroups {
	return api.ShareGroups{
		Members: b.groups, Offsets: b.groups, Summary: b.shareState.Client.Summary,
		EndOffsets: func(ctx context.Context, img *image.Image, ids []image.PartitionID) map[image.PartitionID]int64 {
			return b.observed().ReadEndOffsets(ctx, img, ids)
		},
	}
}
