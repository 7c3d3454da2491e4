package rebalance

import (
	"context"
	"slices"
	"time"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/cli/amount"
	"weir/internal/metadata/balance"
)

// ReadCluster returns the planner's model of the topics that the client may see, and the drained brokers.
func ReadCluster(ctx context.Context, c *client.Client) (*balance.Cluster, []int32, error) {
	r := &runner{Client: c}
	if err := r.readDrains(ctx); err != nil {
		return nil, nil, err
	}
	brokers, live, err := r.readBrokers(ctx)
	if err != nil {
		return nil, nil, err
	}
	model, err := r.readModel(ctx, brokers, live)
	return model, r.drained, err
}

// HintDrained warns of the moves that put a new replica on a drained broker. It reads only their ID and To.
func HintDrained(e *cli.Env, c *balance.Cluster, moves []balance.Move, drained []int32) {
	current := map[balance.ID][]int32{}
	for _, p := range c.Partitions {
		current[p.ID] = p.Replicas
	}
	for _, id := range drained {
		var arriving []balance.ID
		for _, m := range moves {
			if slices.Contains(m.To, id) && !slices.Contains(current[m.ID], id) {
				arriving = append(arriving, m.ID)
			}
		}
		if len(arriving) > 0 {
			e.Hint("broker %d is drained, so its new replicas will neither lead nor stay in sync: %s",
				id, cli.Some(arriving))
		}
	}
}

// HintDuration says how long moves take at a throttle, unless that is short.
func HintDuration(e *cli.Env, c *balance.Cluster, moves []balance.Move, rate int64) {
	if seconds := c.CopySeconds(moves, rate); seconds >= time.Minute.Seconds() {
		e.Hint("at %s/s, copying takes at least %s; it never ends if producers write faster than that", cli.Size(rate), amount.Roughly(seconds))
	}
}
