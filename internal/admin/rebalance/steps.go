package rebalance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/metadata/balance"
)

// Steps are the parts of a run that need no journal, for moves that are made outside one.
type Steps struct{ r *runner }

// NewSteps returns the steps for a cluster.
func NewSteps(ctx context.Context, c *client.Client) (Steps, error) {
	r := &runner{Client: c}
	return Steps{r}, r.readDrains(ctx)
}

// IsDrained reports whether the broker was drained at NewSteps.
func (s Steps) IsDrained(broker int32) bool { return s.r.isDrained(broker) }

// ReadLive returns the brokers that are not fenced.
func (s Steps) ReadLive(ctx context.Context) ([]int32, error) {
	_, live, err := s.r.readBrokers(ctx)
	return live, err
}

// ReadPartitions describes the topics of the moves.
func (s Steps) ReadPartitions(ctx context.Context, moves []balance.Move) (map[balance.ID]balance.Partition, error) {
	if len(moves) == 0 {
		return nil, nil
	}
	return s.r.readPartitions(ctx, moves)
}

// ReadConfigs returns the dynamic configs of the topics that exist, and for "" the cluster-wide broker defaults.
func (s Steps) ReadConfigs(ctx context.Context, topics ...string) (map[string]map[string]string, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	return s.r.readConfigs(ctx, slices.Compact(slices.Sorted(slices.Values(topics)))...)
}

// Reassign starts moves.
func (s Steps) Reassign(ctx context.Context, moves []balance.Move) error {
	if len(moves) == 0 {
		return nil
	}
	return s.r.reassign(ctx, moves)
}

// Revert cancels those of the moves that still run, and restores the order of their replicas.
func (s Steps) Revert(ctx context.Context, moves []balance.Move) error {
	if len(moves) == 0 {
		return nil
	}
	return Retry(ctx, func() error { return s.r.revert(ctx, moves) })
}

// Elect returns once the first replica leads each partition that has arrived, unless it is out of sync or drained.
func (s Steps) Elect(ctx context.Context, moves []balance.Move) error {
	return Retry(ctx, func() error {
		now, err := s.ReadPartitions(ctx, moves)
		if err != nil {
			return err
		}
		var waiting []client.Partition
		for _, m := range moves {
			if p := now[m.ID]; m.Done(p) && needsElection(p, s.r.drained) {
				waiting = append(waiting, m.ID)
			}
		}
		if len(waiting) == 0 {
			return nil
		}
		unchanged := fmt.Errorf("the leader of %s has not changed", waiting[0])
		return errors.Join(unchanged, s.r.elect(ctx, waiting), s.r.readDrains(ctx))
	})
}
