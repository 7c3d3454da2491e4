package rebalance

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/metadata/balance"
)

const cordonKey = "cordoned.log.dirs"

// configs holds dynamic values by topic, and under "" the cluster-wide broker defaults. Deleted topics are absent.
type configs map[string]map[string]string

func (c configs) topic(name string) map[string]string { return c[name] }

func resourceOf(topic string) client.Resource {
	if topic == "" {
		return client.Resource{Type: kmsg.ConfigResourceTypeBroker}
	}
	return client.TopicResource(topic)
}

func (r *runner) readConfigs(ctx context.Context, topics ...string) (configs, error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: resourceOf(t).Type, ResourceName: t})
	}
	res, err := ask[*kmsg.DescribeConfigsResponse](ctx, r, req)
	if err != nil {
		return nil, err
	}
	out := configs{}
	for _, x := range res.Resources {
		if err := client.Refused(x.ErrorCode, x.ErrorMessage); ignoreDeleted(err) != nil {
			return nil, err
		} else if err != nil {
			continue
		}
		out[x.ResourceName] = map[string]string{}
		for _, c := range x.Configs {
			if x.ResourceName == "" || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				out[x.ResourceName][c.Name] = *cmp.Or(c.Value, new(""))
			}
		}
	}
	return out, nil
}

// state is the journal with the defaults that hold it.
type state struct {
	balance.Journal
	defaults map[string]string
}

func (s state) moves() (moves []balance.Move) {
	for _, e := range s.Moves {
		moves = append(moves, e.Move)
	}
	return moves
}

func (r *runner) readState(ctx context.Context) (state, error) {
	c, err := r.readConfigs(ctx, "")
	if err != nil {
		return state{}, err
	}
	j, err := balance.ReadJournal(c[""])
	return state{j, c[""]}, err
}

// owned retries a step with the current journal, as long as the run belongs to this process.
func (r *runner) owned(ctx context.Context, step func(state) error) error {
	return Retry(ctx, func() error {
		s, err := r.readState(ctx)
		if err != nil {
			return err
		}
		if !s.OwnedBy(r.owner) {
			return errTakenOver
		}
		return step(s)
	})
}

func change(key, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	if value == "" {
		return client.Unset(key)
	}
	return client.Set(key, value)
}

// apply makes edits in order and waits until they can be read back.
func (r *runner) apply(ctx context.Context, edits []balance.Edit) error {
	var topics []string
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for i, e := range edits {
		if changes = append(changes, change(e.Key, e.Value)); i+1 < len(edits) && edits[i+1].Topic == e.Topic {
			continue
		}
		err := Retry(ctx, func() error { return ignoreDeleted(r.Alter(ctx, resourceOf(e.Topic), changes...)) })
		if err != nil {
			return fmt.Errorf("cannot change %s: %w", e.Key, err)
		}
		topics, changes = append(topics, e.Topic), nil
	}
	return Retry(ctx, func() error {
		c, err := r.readConfigs(ctx, topics...)
		for _, e := range edits {
			value, set := c[e.Topic][e.Key] // the values of journal keys are hidden
			if c[e.Topic] != nil && (set != (e.Value != "") || value != "" && value != e.Value) {
				return fmt.Errorf("the change of %s has not taken effect", e.Key)
			}
		}
		return err
	})
}

// cordon keeps new partitions off a live broker.
func (r *runner) cordon(ctx context.Context, s state, id int32) error {
	res, err := r.Configs(ctx, false, client.BrokerResource(id))
	if err != nil {
		return err
	}
	for _, c := range res[0].Configs {
		if c.Name != cordonKey || c.Value == nil {
			continue
		}
		entry := balance.Cordon{Broker: id}
		if c.Source == kmsg.ConfigSourceDynamicBrokerConfig {
			entry.Before = *c.Value
		}
		if !slices.ContainsFunc(s.Cordons, func(c balance.Cordon) bool { return c.Broker == id }) {
			if err := r.apply(ctx, []balance.Edit{entry.Record()}); err != nil {
				return err
			}
		}
		return r.Alter(ctx, client.BrokerResource(id), client.Set(cordonKey, "*"))
	}
	return fmt.Errorf("it does not support %s", cordonKey)
}
