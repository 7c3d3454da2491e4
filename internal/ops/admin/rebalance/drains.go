package rebalance

import (
	"fmt"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
)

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
			return admin.Refusef(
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
