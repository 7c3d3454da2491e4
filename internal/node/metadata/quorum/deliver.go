package quorum

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/kraft"
)

const deliveryPollInterval = 5 * time.Millisecond

// awaitDelivery waits until every unfenced broker knows what is committed now. It is for a leader whose stop ends the
// quorum: brokers that miss its last changes, such as the fencing of its own broker, would keep sending clients to it
// until it returns.
func (n *Node) awaitDelivery(ctx context.Context) error {
	q, leads := n.Quorum()
	for committed := q.HighWatermark; leads; q, leads = n.Quorum() {
		// The image follows the commit, and an older one may still show a broker as fenced.
		img := n.Images().WaitFor(ctx, func(img *image.Image) bool { return img.Provenance.Offset >= committed-1 })
		replicas := slices.Concat(q.Voters, q.Observers)
		lagging := slices.IndexFunc(replicas, func(r kraft.ReplicaState) bool {
			b, ok := img.Broker(r.Replica.ID)
			known := r.HighWatermark
			if known < 0 { // Fetch carries it from v18
				known = r.LogEnd
			}
			return ok && !b.Fenced && b.ID != n.o.NodeID && known < committed
		})
		if lagging < 0 {
			break
		}
		if clock.Sleep(ctx, n.o.Clock, deliveryPollInterval); ctx.Err() != nil {
			return fmt.Errorf("broker %d has not fetched the latest metadata: %w", replicas[lagging].Replica.ID, context.Cause(ctx))
		}
	}
	return nil
}
