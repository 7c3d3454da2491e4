package groupruntime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/coordinator/group/streams/topology"
)

// StreamsHeartbeat handles the heartbeat with which a member of a streams group joins, stays and leaves. It also returns the
// internal topics that are missing, which the caller must not change.
func (g *Groups) StreamsHeartbeat(
	ctx context.Context, q *kmsg.StreamsGroupHeartbeatRequest, from classic.Client,
) (*kmsg.StreamsGroupHeartbeatResponse, []topology.InternalTopic) {
	if err := streams.Validate(q); err != nil {
		return streams.Refused(q.Version, err), nil
	}
	var missing []topology.InternalTopic // read only after the step's response
	r, err := g.ask(ctx, q.Group, q, "streams heartbeat", func(c *group.Core, s group.Step, to classic.Waiter) (out group.Result) {
		out, missing = c.StreamsHeartbeat(s, q, from, to)
		return out
	})
	if err != nil {
		return streams.Refused(q.Version, &streams.Error{Kind: err}), nil
	}
	res := r.(*kmsg.StreamsGroupHeartbeatResponse)
	if res.ErrorCode != 0 {
		return res, nil
	}
	return res, missing
}

// DescribeStreams returns one row of a StreamsGroupDescribe response.
func (g *Groups) DescribeStreams(ctx context.Context, id string) kmsg.StreamsGroupDescribeResponseGroup {
	err := kerr.InvalidGroupID
	if id != "" {
		type snapshot struct {
			group.Step
			reported streams.Progress
		}
		take := func(c *group.Core, s group.Step) snapshot { return snapshot{s, c.StreamsProgress(id)} }
		var at snapshot
		if at, err = read(ctx, g, g.Partition(id), take); err == nil {
			return at.State.DescribeStreams(at.Image, id, at.reported)
		}
	}
	d := kmsg.NewStreamsGroupDescribeResponseGroup()
	d.Group, d.ErrorCode = id, err.Code
	return d
}
