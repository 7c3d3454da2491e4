package rebalance

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/policy"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
)

// PlanFactor plans a new replication factor for a topic, or returns an error if any partition cannot reach it.
// The plan has no throttle, and lists its moves in order of partition.
func PlanFactor(ctx context.Context, c *client.Client, topic string, factor int) (*balance.Cluster, move.Plan, error) {
	e, err := move.Connect(ctx, c)
	if err != nil {
		return nil, move.Plan{}, err
	}
	cluster, live, err := readCluster(ctx, c, e)
	if err != nil {
		return nil, move.Plan{}, err
	}
	resized := balance.Resize(cluster, topic, factor)
	if len(resized.Stuck) > 0 {
		return nil, move.Plan{}, admin.Refusef("%s cannot change: %s%s",
			resized.Stuck[0].ID, resized.Stuck[0].Obstacle, explainDrains(cluster.Drained, nil))
	}
	for _, m := range resized.Moves {
		if down := balance.Without(m.To, live...); len(down) > 0 {
			return nil, move.Plan{}, admin.Refusef(
				"%s has a replica on broker %d, which is down: start or decommission it first", m.ID, down[0])
		}
	}
	if err := move.CheckShrinking(resized.Moves); err != nil {
		return nil, move.Plan{}, err
	}
	if err := checkRules(ctx, c, topic, resized.Moves); err != nil {
		return nil, move.Plan{}, err
	}
	slices.SortFunc(resized.Moves, func(a, b balance.Move) int { return a.Compare(b.ID) })
	plan := move.Plan{Moves: resized.Moves, KeepsLeaders: true}
	for _, p := range cluster.Partitions {
		if p.Topic == topic {
			plan.TopicSize++
		}
	}
	plan.Review = e.Review(ctx, cluster, plan)
	if plan.Applies == 0 && plan.Copied() >= move.LargeCopy {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("%s are copied at full speed, which can slow down clients; "+
			"weir move topic %s --replicas %d sets a throttle", cli.Size(plan.Copied()), topic, factor))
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
			return admin.Refusef("%v", err)
		}
	}
	return nil
}
