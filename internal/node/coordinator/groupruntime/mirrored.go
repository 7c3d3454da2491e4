package groupruntime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
)

// commitMirrored takes the three steps that group.Core.CommitMirrored demands.
func (g *Groups) commitMirrored(ctx context.Context, q *kmsg.OffsetCommitRequest) (kmsg.Response, *kerr.Error) {
	before, err := inLoop(ctx, g, g.Partition(q.Group), func(_ *member, v groupView, to func(*group.State, error)) (groupResult, error) {
		to(v.State, nil)
		return groupResult{}, nil
	})
	if err != nil {
		return nil, err
	}
	if g.o.CatchUp != nil {
		ctx, cancel := clock.WithTimeout(ctx, g.o.Clock, g.o.Timeout)
		defer cancel()
		if g.o.CatchUp(ctx) != nil {
			return nil, kerr.CoordinatorNotAvailable
		}
	}
	return g.ask(ctx, q.Group, q, "commit mirrored offsets", func(c *group.Core, s group.Step, to classic.Waiter) group.Result {
		s.Image = g.o.Image() // Apply may not have been called with it yet
		return c.CommitMirrored(s, q, before, to)
	})
}
