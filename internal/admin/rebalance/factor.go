package rebalance

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/metadata/balance"
	"weir/internal/metadata/policy"
)

// PlanFactor plans a new replication factor for a topic, or returns an error if any partition cannot reach it.
func PlanFactor(ctx context.Context, c *client.Client, topic string, factor int) (*balance.Cluster, balance.Plan, error) {
	r := &runner{Client: c}
	cluster, live, err := r.readCluster(ctx)
	if err != nil {
		return nil, balance.Plan{}, err
	}
	plan := balance.Resize(cluster, topic, factor)
	if len(plan.Stuck) > 0 {
		return nil, balance.Plan{}, fmt.Errorf("%s cannot change: %s%s",
			plan.Stuck[0].ID, plan.Stuck[0].Obstacle, explainDrains(r.drained, nil))
	}
	for _, m := range plan.Moves {
		if i := slices.IndexFunc(m.To, func(id int32) bool { return !slices.Contains(live, id) }); i >= 0 {
			return nil, balance.Plan{}, fmt.Errorf("%s has a replica on broker %d, which is down: start or decommission it first", m.ID, m.To[i])
		}
	}
	if err := checkRules(ctx, c, topic, plan.Moves); err != nil {
		return nil, balance.Plan{}, err
	}
	return cluster, plan, nil
}

// checkRules applies the rules for topics, because a reassignment has no validate-only form.
func checkRules(ctx context.Context, c *client.Client, topic string, moves []balance.Move) error {
	current, _ := admin.ReadPolicy(ctx, c) // rules that cannot be read are left to the controller
	for _, m := range moves {
		before := policy.Measures{policy.Replicas: int64(len(m.From))}
		after := policy.Measures{policy.Replicas: int64(len(m.To))}
		if err := current.Rules.CheckChange(topic, before, after); err != nil {
			return err
		}
	}
	return nil
}

// StartMoves starts moves without a throttle and does not wait. It starts none if a partition has changed since they were planned.
func StartMoves(ctx context.Context, c *client.Client, moves []balance.Move) error {
	r := &runner{Client: c}
	now, err := r.readPartitions(ctx, moves)
	if err != nil {
		return err
	}
	for _, m := range moves {
		if p := now[m.ID]; !m.CanStart(p) || !slices.Contains(m.To, p.Leader) {
			return fmt.Errorf("%s has changed since the plan was made", m.ID)
		}
	}
	return r.reassign(ctx, moves)
}

// ExplainRefusedWrites says why writes will fail during the moves, or returns "" if they will not. A partition with
// fewer replicas than min.insync.replicas needs only those, but new ones count from the start of their copy.
func ExplainRefusedWrites(moves []balance.Move, minISR int) string {
	for _, m := range moves {
		if len(m.From) < min(minISR, len(m.To)) {
			return fmt.Sprintf("With min.insync.replicas=%d, writes with acks=all will fail until the new replicas "+
				"have caught up. To avoid that, set it to %d on the topic until then.", minISR, len(m.From))
		}
	}
	return ""
}
