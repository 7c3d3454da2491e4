package topics

import (
	"context"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// logEnds returns the log ends of the replicas on live brokers.
func (t *Topic) logEnds(ctx context.Context, c *client.Client, partitions []Partition) admin.BrokerOffsets {
	byBroker := map[int32][]client.Partition{}
	for _, p := range partitions {
		for _, id := range p.Replicas {
			if t.isOnline(p, id) {
				byBroker[id] = append(byBroker[id], p.Name())
			}
		}
	}
	return admin.ListOffsets(ctx, c, byBroker, admin.AnyReplica, admin.HighWatermark)
}
