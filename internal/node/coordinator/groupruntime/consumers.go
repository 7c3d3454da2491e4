package groupruntime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
)

// ConsumerHeartbeat is the heartbeat of a member of a consumer group, by which it
// also joins and leaves.
func (g *Groups) ConsumerHeartbeat(ctx context.Context, q *kmsg.ConsumerGroupHeartbeatRequest, from classic.Client) kmsg.Response {
	if err := consumer.Validate(q, g.o.Config.Consumer.Assignors); err != nil {
		return consumer.Refused(q.Version, err)
	}
	r, err := g.ask(ctx, q.Group, q, "consumer heartbeat", func(c *group.Core, s group.Step, to classic.Waiter) group.Result {
		return c.ConsumerHeartbeat(s, q, from, to)
	})
	if err != nil {
		return consumer.Refused(q.Version, &consumer.Error{Kind: err, Text: err.Description})
	}
	return r
}

// DescribeConsumer tells of a consumer group.
func (g *Groups) DescribeConsumer(ctx context.Context, id string) kmsg.ConsumerGroupDescribeResponseGroup {
	err := kerr.InvalidGroupID
	if id != "" {
		var d kmsg.ConsumerGroupDescribeResponseGroup
		d, err = read(ctx, g, g.Partition(id), func(c *group.Core, s group.Step) kmsg.ConsumerGroupDescribeResponseGroup {
			return c.DescribeConsumer(s, id)
		})
		if err == nil {
			return d
		}
	}
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group, d.ErrorCode = id, err.Code
	return d
}
