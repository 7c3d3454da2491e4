package move

import (
	"context"
	"errors"
	"slices"
	"testing"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	fake "weir/test/harness/fakecluster"
)

// reviewShrinking returns the review of taking a replica from each of the topics.
func reviewShrinking(topics ...string) Review {
	var c balance.Cluster
	var in balance.Intent
	for _, topic := range topics {
		id := balance.ID{Topic: topic}
		c.Partitions = append(c.Partitions, balance.Partition{ID: id, Leader: 1, Replicas: ids{1, 2}, ISR: ids{1, 2}})
		in.Moves = append(in.Moves, balance.Move{ID: id, To: ids{1}})
	}
	return Judge(&c, in, moving.Ledger{})
}

func TestNewPlanRunsOnlyWithAcceptedWarnings(t *testing.T) {
	accept := func(context.Context, []string) error { return nil }
	decline := func(context.Context, []string) error { return errors.New("declined") }
	for name, x := range map[string]struct {
		first, second Review
		confirm       func(context.Context, []string) error
		want          string
	}{
		"no warning":               {confirm: decline},
		"nobody to ask":            {second: reviewShrinking("t"), want: "new warnings are not accepted"},
		"declined":                 {second: reviewShrinking("t"), confirm: decline, want: "declined"},
		"accepted":                 {second: reviewShrinking("t"), confirm: accept},
		"fewer of the same harms":  {first: reviewShrinking("t", "u"), second: reviewShrinking("t"), confirm: decline},
		"the same harm to another": {first: reviewShrinking("u"), second: reviewShrinking("t"), want: "falls"},
	} {
		runAfter(t, name, func(*fake.State) {}, func(c *fake.Cluster) {
			run := Run{Plan: Plan{Rate: 1000, Review: x.first}, Leaving: ids{2}, Confirm: x.confirm}
			run.Observe = func(Progress) { c.Do(finish) }
			run.Replan = func(context.Context) (p Plan, _ error) {
				c.Do(func(s *fake.State) {
					if slices.Contains(s.T.Replicas, 2) {
						p = Plan{Moves: newMoves(ids{1, 2}, ids{1, 3}), Rate: 1000, Review: x.second}
					}
				})
				return p, nil
			}
			c.Expect(run.Execute(c.Ctx, c.Client), x.want)
			if x.want == "" {
				c.ExpectReplicas(1, 3)
			} else {
				c.ExpectReplicas(1, 2)
			}
			expectNoThrottles(c)
		})
	}
}
