package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/rebalance"
	"weir/internal/metadata/balance"
	"weir/internal/metadata/moving"
)

// brokerTimeout keeps a broker that hangs from holding up the moves of the others.
const brokerTimeout = 5 * time.Second

// cluster reads and changes a cluster.
type cluster struct {
	rebalance.Steps
	c *client.Client
}

func connect(ctx context.Context, c *client.Client) (cluster, error) {
	steps, err := rebalance.NewSteps(ctx, c)
	return cluster{steps, c}, err
}

// askEach returns the responses of the brokers. The caller treats the others as unknown.
func askEach[T any](ctx context.Context, ids []int32, ask func(context.Context, int32) (T, error)) map[int32]T {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	responses := map[int32]T{}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		wg.Go(func() {
			if response, err := ask(ctx, id); err == nil {
				mu.Lock()
				defer mu.Unlock()
				responses[id] = response
			}
		})
	}
	wg.Wait()
	return responses
}

// keepLive leaves out the brokers that are known to be down, because a request would wait for them.
func (k cluster) keepLive(ctx context.Context, ids []int32) []int32 {
	if len(ids) == 0 {
		return nil
	}
	live, err := k.ReadLive(ctx)
	if err != nil {
		return ids
	}
	down := balance.Without(ids, live...)
	return balance.Without(ids, down...)
}

// readDisks describes the given partitions, or all for nil, on those of the brokers that respond.
func (k cluster) readDisks(ctx context.Context, brokers []int32, partitions []balance.ID) map[int32][]balance.Disk {
	var only map[string][]int32
	if partitions != nil {
		only = map[string][]int32{}
	}
	for _, t := range client.ByTopic(partitions) {
		only[t.Name] = slices.Compact(t.Partitions)
	}
	return askEach(ctx, k.keepLive(ctx, brokers), func(ctx context.Context, id int32) ([]balance.Disk, error) {
		res, err := admin.ReadLogDirs(ctx, k.c, id, only)
		if err != nil {
			return nil, err
		}
		return balance.DisksWithStalled(res), nil
	})
}

// brokerConfigs holds the dynamic configs that brokers have for themselves, and skipKey wherever it is set.
type brokerConfigs = map[int32]map[string]string

// readBrokerConfigs leaves out the brokers that do not respond.
func (k cluster) readBrokerConfigs(ctx context.Context, brokers []int32) brokerConfigs {
	return askEach(ctx, k.keepLive(ctx, brokers), func(ctx context.Context, id int32) (map[string]string, error) {
		res, err := k.c.Configs(ctx, false, client.BrokerResource(id))
		if err != nil {
			return nil, err
		}
		own := map[string]string{}
		for _, c := range res[0].Configs {
			if c.Value != nil && (c.Source == kmsg.ConfigSourceDynamicBrokerConfig || c.Name == skipKey) {
				own[c.Name] = *c.Value
			}
		}
		return own, nil
	})
}

func (k cluster) readLedger(ctx context.Context) (moving.Ledger, map[string]string, error) {
	configs, err := k.ReadConfigs(ctx, "")
	if err != nil {
		return moving.Ledger{}, nil, err
	}
	l, err := moving.Read(configs[""])
	return l, configs[""], err
}

// topicConfigs holds the dynamic configs of topics.
type topicConfigs map[string]map[string]string

func (t topicConfigs) of(topic string) map[string]string { return t[topic] }

func (k cluster) readTopicConfigs(ctx context.Context, moves []balance.Move) (topicConfigs, error) {
	var topics []string
	for _, m := range moves {
		topics = append(topics, m.Topic)
	}
	return k.ReadConfigs(ctx, topics...)
}

type configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// apply makes edits that were computed from the given topic configs.
func (k cluster) apply(ctx context.Context, edits []moving.Edit, before topicConfigs) error {
	var changes []configChange
	for i, e := range edits {
		if !slices.ContainsFunc(changes, func(c configChange) bool { return c.Name == e.Key }) {
			changes = append(changes, toChange(e, before[e.Topic][e.Key]))
		}
		if i+1 < len(edits) && resourceOf(edits[i+1]) == resourceOf(e) {
			continue
		}
		err := rebalance.Retry(ctx, func() error {
			err := k.c.Alter(ctx, resourceOf(e), changes...)
			if errors.Is(err, kerr.UnknownTopicOrPartition) {
				return nil
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("cannot change %s: %w", e.Key, err)
		}
		changes = nil
	}
	return nil
}

func resourceOf(e moving.Edit) client.Resource {
	if e.Topic != "" {
		return client.TopicResource(e.Topic)
	}
	return client.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: e.Broker}
}

// toChange adds to or subtracts from a topic's list, so that moves of the same topic keep each other's items.
func toChange(e moving.Edit, before string) configChange {
	switch {
	case e.Value == "":
		return client.Unset(e.Key)
	case e.Topic == "":
		return client.Set(e.Key, e.Value)
	}
	op, items := kmsg.IncrementalAlterConfigOpAppend, listOnlyIn(e.Value, before)
	if len(items) == 0 {
		op, items = kmsg.IncrementalAlterConfigOpSubtract, listOnlyIn(before, e.Value)
	}
	change := client.Set(e.Key, strings.Join(items, ","))
	change.Op = op
	return change
}

func splitList(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

func listOnlyIn(list, other string) []string {
	return balance.Without(splitList(list), splitList(other)...)
}

// flow is one throttle of one broker.
type flow struct {
	broker int32
	limit  moving.Limit
}

// flowsBetween returns the throttles that can hold up a copy between brokers.
func flowsBetween(from, adding []int32) (flows []flow) {
	if len(adding) == 0 {
		return nil
	}
	for _, id := range from {
		flows = append(flows, flow{id, moving.Sending})
	}
	for _, id := range adding {
		flows = append(flows, flow{id, moving.Receiving})
	}
	return flows
}

func brokersOf(flows []flow) (ids []int32) {
	for _, f := range flows {
		ids = append(ids, f.broker)
	}
	return slices.Compact(slices.Sorted(slices.Values(ids)))
}

// findRate returns the bytes per second, or 0 if there is no limit.
func (f flow) findRate(defaults map[string]string, own brokerConfigs) int64 {
	rate, _ := strconv.ParseInt(cmp.Or(own[f.broker][f.limit.Key()], defaults[f.limit.Key()]), 10, 64) // 0 if unset
	return rate
}
