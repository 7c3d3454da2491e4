package doctor

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/escape"
	"weir/internal/common/protocol/logend"
	"weir/internal/ops/admin/client"
)

// readObstacles has the dedicated controllers try to reach the brokers. A single broker needs no comparison of logs.
func (r *reader) readObstacles(ctx context.Context) error {
	dedicated := func(v Voter) bool {
		return !slices.ContainsFunc(r.Brokers, func(b Broker) bool { return b.ID == v.ID })
	}
	if len(r.Brokers) < 2 || !slices.ContainsFunc(r.Quorum.Voters, dedicated) {
		return nil
	}
	for _, id := range r.Living() {
		resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", id, logend.NewObstaclesRequest(id))
		if err != nil {
			return err
		}
		// The first broker that knows the key speaks for all controllers.
		if r.Obstacles, err = logend.ReadObstacles(resp); err != nil || len(resp.Resources) > 0 && len(resp.Resources[0].Configs) > 0 {
			return err
		}
	}
	return nil
}

func obstructedRecovery(c *Cluster) (out []Finding) {
	living := c.Living()
	for _, v := range c.Quorum.Voters {
		var brokers []int32
		var example logend.Obstacle
		for _, o := range c.Obstacles {
			if o.Controller == v.ID && slices.Contains(living, o.Broker) {
				brokers, example = append(brokers, o.Broker), o
			}
		}
		if len(brokers) == 0 {
			continue
		}
		out = append(out, Finding{
			Severity: Risk, Title: fmt.Sprintf("controller %d cannot query the brokers", v.ID),
			Why: fmt.Sprintf("balancing and fast failover need that, as do brokers of Apache Kafka after a power cut. "+
				"It cannot ask brokers %v; at broker %d: %s",
				brokers, example.Broker, escape.Text(example.Cause)),
			Cures: []Cure{{What: "give it the brokers' inter.broker.listener.name, with that listener's protocol, ssl.* and sasl.* settings, " +
				`and restart it. It must reach that listener, and be allowed to describe all topics; see docs/reference/authentication.md, "Between nodes"`}},
		})
	}
	return out
}
