package move

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

const cordonKey = "cordoned.log.dirs"

var errDown = finalError{errors.New("it is down")}

// CanCordonDown reports whether a broker that is down can be cordoned. Weir's brokers do that for each other, and
// Apache Kafka's do not.
func (e *Engine) CanCordonDown() bool { return !e.hasNoDrains }

// findClosed returns the brokers that moves would give a replica, although they take none now: they are cordoned, have
// no working disk, or are no longer registered.
func (e *Engine) findClosed(ctx context.Context, moves []balance.Move) (closed []int32, _ error) {
	var targets []int32
	for _, m := range moves {
		targets = append(targets, balance.Without(m.Adding(), targets...)...)
	}
	if len(targets) == 0 {
		return nil, nil
	}
	all, live, err := e.readBrokers(ctx)
	if err != nil {
		return nil, err
	}
	model := balance.Cluster{Brokers: all}
	model.SetDisks(e.readDisks(ctx, targets, []balance.ID{}))
	for _, id := range slices.Sorted(slices.Values(targets)) {
		_, responds := model.Disks[id]
		b := model.Broker(id)
		if b == nil || b.Role != balance.Open || !responds && e.isCordonedSilently(ctx, id, live) {
			closed = append(closed, id)
		}
	}
	return closed, nil
}

// isCordonedSilently asks another broker about one that does not respond. If none can tell, the move is tried, since
// the broker may only be restarting.
func (e *Engine) isCordonedSilently(ctx context.Context, id int32, live []int32) bool {
	agents := balance.Without(live, id)
	if !e.CanCordonDown() || len(agents) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, e.brokerTimeout)
	defer cancel()
	req := client.ConfigsRequest([]string{cordonKey}, client.BrokerResource(id))
	res, err := sendCordon[*kmsg.DescribeConfigsResponse](ctx, e, id, agents[0], req)
	isCordon := func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		return c.Name == cordonKey && c.Value != nil && *c.Value == "*"
	}
	return err == nil && slices.ContainsFunc(res.Resources[0].Configs, isCordon)
}

// checkTargets refuses a plan that gives a replica to a broker that has been closed since it was made.
func (e *Engine) checkTargets(ctx context.Context, moves []balance.Move) error {
	closed, err := e.findClosed(ctx, moves)
	if err != nil || len(closed) == 0 {
		return err
	}
	return admin.Refusef("since the plan was made, broker %d has been cordoned or removed, or has lost its disks, "+
		"so it takes no replicas; plan again", closed[0])
}

// cordonLeaving keeps new partitions off the leaving brokers that are registered. The run goes on without a cordon
// that is refused, because it empties the broker all the same.
func (r *runner) cordonLeaving(ctx context.Context) error {
	return r.whileOwner(ctx, func(s state) error {
		all, live, err := r.readBrokers(ctx)
		if err != nil {
			return err
		}
		for _, b := range all {
			earlier, wasTried := r.cordons[b.ID]
			if !slices.Contains(r.Leaving, b.ID) || wasTried && earlier == nil {
				continue
			}
			failure := r.cordon(ctx, s, b.ID, chooseAgent(b.ID, live))
			r.cordons[b.ID] = failure
			if failure != nil && !wasTried {
				r.remarkf("cannot cordon broker %d, so new partitions may still be placed on it: %v", b.ID, failure)
			}
			if failure == nil && wasTried {
				r.remarkf("broker %d is cordoned now", b.ID)
			}
		}
		return nil
	})
}

// chooseAgent returns the broker to ask about a broker's cordon.
func chooseAgent(broker int32, live []int32) int32 {
	if slices.Contains(live, broker) {
		return broker
	}
	return live[0]
}

// sendCordon sends a request about a broker's cordon to its agent.
func sendCordon[R kmsg.Response](ctx context.Context, e *Engine, broker, agent int32, req kmsg.Request) (R, error) {
	res, err := client.SendWhole[R](ctx, e.c, kmsg.NameForKey(req.Key()), agent, req)
	if agent != broker && errors.Is(err, kerr.InvalidRequest) {
		return res, errDown
	}
	return res, err
}

func (r *runner) cordon(ctx context.Context, s state, id, agent int32) error {
	req := client.ConfigsRequest([]string{cordonKey}, client.BrokerResource(id))
	res, err := sendCordon[*kmsg.DescribeConfigsResponse](ctx, r.Engine, id, agent, req)
	if err != nil {
		return err
	}
	for _, c := range res.Resources[0].Configs {
		if c.Name != cordonKey || c.Value == nil {
			continue
		}
		entry := balance.Cordon{Broker: id}
		if c.Source == kmsg.ConfigSourceDynamicBrokerConfig {
			entry.Before = *c.Value
		}
		if !slices.ContainsFunc(s.Cordons, func(c balance.Cordon) bool { return c.Broker == id }) {
			if err := r.commit(ctx, []balance.Edit{entry.Record()}, nil); err != nil {
				return err
			}
		}
		return r.alterCordon(ctx, id, agent, client.Set(cordonKey, "*"))
	}
	return fmt.Errorf("it does not support %s", cordonKey)
}

func (e *Engine) alterCordon(ctx context.Context, id, agent int32, change configChange) error {
	of := client.BrokerResource(id)
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: of.Type, ResourceName: of.Name, Configs: []configChange{change}},
	}
	_, err := sendCordon[kmsg.Response](ctx, e, id, agent, req)
	return err
}

// liftCordons returns those that stay.
func (r *runner) liftCordons(ctx context.Context, cordons []balance.Cordon) (left leftovers) {
	for _, c := range cordons {
		if err := r.liftCordon(ctx, c); err != nil {
			left = append(left, fmt.Sprintf("broker %d stays cordoned (%v); once it runs:\n  %s",
				c.Broker, err, r.formatUncordon(c)))
		}
	}
	return left
}

func (r *runner) liftCordon(ctx context.Context, c balance.Cordon) error {
	ctx, cancel := context.WithTimeout(ctx, slowTimeout)
	defer cancel()
	change := client.Set(cordonKey, c.Before)
	if c.Before == "" {
		change = client.Unset(cordonKey)
	}
	return retry(ctx, func() error {
		_, live, err := r.readBrokers(ctx)
		if err != nil {
			return err
		}
		return r.alterCordon(ctx, c.Broker, chooseAgent(c.Broker, live), change)
	})
}

// formatUncordon returns the command line that undoes a cordon.
func (r *runner) formatUncordon(c balance.Cordon) string {
	line := fmt.Sprintf("weir configs %s --alter --entity-type brokers --entity-name %d", r.ConnectFlags, c.Broker)
	if c.Before == "" {
		return line + " --delete-config " + cordonKey
	}
	return line + " --add-config " + cli.Quote(cordonKey+"=["+c.Before+"]")
}
