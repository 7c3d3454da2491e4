package sharestore

import (
	"context"
	"slices"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/sharestate"
)

// reconcileState removes what share partitions say about the lost tail of a log.
func (c *Coordinator) reconcileState() {
	c.rt.SubmitActive("reconcile share state", func(_ stateless, v view) (result, error) {
		recs, lowered := c.step(v).Reconcile(c.reconciler.End)
		return result{Records: recs, Done: func(err error) {
			if err != nil {
				return
			}
			for _, e := range lowered {
				e.Report(c.o.Logger)
			}
		}}, nil
	}, c.reconciler.Retry)
}

// awaitElections waits until this broker knows how the leaders who read were elected. A read stores the leader's epoch, after
// which the state counts as newer than any loss up to that epoch.
func (c *Coordinator) awaitElections(ctx context.Context, reqs []sharestate.Request) error {
	img := c.newestImage()
	isAhead := func(r sharestate.Request) bool {
		p := img.Partition(r.Key.PartitionID())
		return r.Op == sharestate.OpRead && p != nil && r.LeaderEpoch > p.LeaderEpoch
	}
	if c.o.CatchUp == nil || !slices.ContainsFunc(reqs, isAhead) {
		return nil
	}
	ctx, cancel := clock.WithTimeout(ctx, c.o.Clock, c.o.Config.WriteTimeout)
	defer cancel()
	return c.o.CatchUp(ctx)
}
