package rebalance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

// readDrains updates the drained brokers. A client that may not read them sees none.
func (r *runner) readDrains(ctx context.Context) error {
	if r.hasNoDrains {
		return nil
	}
	const noBroker = -1
	d, err := admin.OpenDrainer(ctx, r.Client, noBroker)
	if errors.Is(err, admin.ErrNoDrains) || client.IsUnauthorized(err) {
		r.hasNoDrains = true
		return nil
	}
	if err != nil {
		return err
	}
	d.Close()
	r.drained = slices.Sorted(maps.Keys(d.Drained))
	return nil
}

func (r *runner) isDrained(broker int32) bool { return slices.Contains(r.drained, broker) }

// closeDrained keeps plans from giving the drained brokers anything.
func closeDrained(c *balance.Cluster, drained []int32) {
	for _, id := range drained {
		if b := c.Broker(id); b != nil {
			b.Role = balance.Closed
		}
	}
}

// checkEvenOut refuses to balance around a drained broker, because its return would unbalance the cluster again.
func checkEvenOut(loads map[int32]balance.Load, drained []int32) error {
	for _, id := range drained {
		if loads[id].Replicas > 0 {
			return cli.Failf(
				"broker %d is drained: return it with weir drain %[1]d --undo, or run weir decommission %[1]d", id)
		}
	}
	return nil
}

// explainDrains is a line about the drained brokers that a plan could otherwise have used; "" without any.
func explainDrains(drained, leaving []int32) string {
	for _, id := range drained {
		if !slices.Contains(leaving, id) {
			return fmt.Sprintf("\nbroker %d is drained, and takes no replicas; weir drain %[1]d --undo returns it", id)
		}
	}
	return ""
}

// favours reports whether a move gives a broker a replica or a preferred leadership.
func favours(m balance.Move, broker int32) bool {
	return slices.Contains(m.Adding(), broker) || m.To[0] == broker && m.From[0] != broker
}

func favoursAny(m balance.Move, brokers []int32) bool {
	return slices.ContainsFunc(brokers, func(id int32) bool { return favours(m, id) })
}
