package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

const (
	minISRKey = "min.insync.replicas"
	// skipKey lets a broker's new replicas begin where remote storage ends. Brokers report only the whole size on their
	// disks, which is then more than a move copies.
	skipKey = "follower.fetch.last.tiered.offset.enable"
)

// configs holds dynamic values by topic, and under "" the cluster-wide broker defaults. Deleted topics are absent.
type configs map[string]map[string]string

func (c configs) of(topic string) map[string]string { return c[topic] }

func (e *Engine) readConfigs(ctx context.Context, topics ...string) (configs, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	var resources []client.Resource
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		resources = append(resources, resourceOf(moving.Edit{Edit: balance.Edit{Topic: topic}}))
	}
	source, err := e.chooseSource(ctx)
	if err != nil {
		return nil, err
	}
	req := client.ConfigsRequest(nil, resources...)
	res, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, e.c, "DescribeConfigs", source, req)
	if err != nil {
		return nil, err
	}
	all := configs{}
	for _, r := range res.Resources {
		refusal := client.Refused(r.ErrorCode, r.ErrorMessage)
		if ignoreDeleted(refusal) != nil {
			return nil, refusal
		}
		if refusal != nil {
			continue
		}
		all[r.ResourceName] = map[string]string{}
		for _, c := range r.Configs {
			if r.ResourceName == "" || c.Source == kmsg.ConfigSourceDynamicTopicConfig {
				all[r.ResourceName][c.Name] = *cmp.Or(c.Value, new(""))
			}
		}
	}
	return all, nil
}

// ReadLedger returns the records of moves and of the run, and the cluster-wide broker defaults that hold them.
func (e *Engine) ReadLedger(ctx context.Context) (moving.Ledger, map[string]string, error) {
	all, err := e.readConfigs(ctx, "")
	if err != nil {
		return moving.Ledger{}, nil, err
	}
	l, err := moving.Read(all[""])
	return l, all[""], err
}

// readTopicSettings returns the values in force that matter to moves. It leaves out the topics that it cannot read, and
// then also returns the cause.
func (e *Engine) readTopicSettings(ctx context.Context, topics []string) (configs, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	source, err := e.chooseSource(ctx)
	if err != nil {
		return nil, err
	}
	values, err := e.c.TopicConfigs(ctx, source, topics,
		minISRKey, config.TieredKey, balance.LeaderSide.ReplicasKey(), balance.FollowerSide.ReplicasKey())
	all := configs{}
	for topic := range values {
		all[topic] = values[topic]
	}
	return all, err
}

// readBrokerConfigs leaves out the brokers that do not respond. Own has skipKey wherever that is set.
func (e *Engine) readBrokerConfigs(ctx context.Context, brokers []int32) map[int32]balance.BrokerConfigs {
	e.readVersions(ctx, brokers)
	read := func(ctx context.Context, id int32) (balance.BrokerConfigs, error) {
		b := balance.BrokerConfigs{Own: map[string]string{}, File: map[string]string{}}
		b.IgnoresDefaults = e.ignoresDefaults[id]
		res, err := e.c.Configs(ctx, false, client.BrokerResource(id))
		if err != nil {
			return b, err
		}
		for _, c := range res[0].Configs {
			switch {
			case c.Value == nil:
			case c.Source == kmsg.ConfigSourceDynamicBrokerConfig || c.Name == skipKey:
				b.Own[c.Name] = *c.Value
			case c.Source == kmsg.ConfigSourceStaticBrokerConfig:
				b.File[c.Name] = *c.Value
			}
		}
		return b, nil
	}
	return askEach(ctx, e, brokers, read)
}

// readVersions learns which of the brokers ignore a cluster-wide rate. Apache Kafka has applied one since 3.9, which
// also brought version 4 of ApiVersions.
func (e *Engine) readVersions(ctx context.Context, brokers []int32) {
	unknown := balance.Without(brokers, slices.Collect(maps.Keys(e.ignoresDefaults))...)
	isOld := func(ctx context.Context, id int32) (bool, error) {
		res, err := client.SendTo[*kmsg.ApiVersionsResponse](ctx, e.c, "apiVersions", id, client.VersionsRequest())
		if err != nil {
			return false, err
		}
		return slices.ContainsFunc(res.ApiKeys, func(api kmsg.ApiVersionsResponseApiKey) bool {
			return api.ApiKey == kmsg.ApiVersions.Int16() && api.MaxVersion < 4
		}), nil
	}
	maps.Copy(e.ignoresDefaults, askEach(ctx, e, unknown, isOld))
}

// skipsRemote reports whether a copy of a topic to one of the brokers leaves out what is in remote storage.
func skipsRemote(t balance.Throttles, topic string, brokers []int32) bool {
	skips := func(id int32) bool { return config.IsTrue(t.Brokers[id].Own[skipKey]) }
	return config.Tiered(t.Topics[topic]) && slices.ContainsFunc(brokers, skips)
}

type configChange = kmsg.IncrementalAlterConfigsRequestResourceConfig

// apply makes edits that were computed from the given topic configs.
func (e *Engine) apply(ctx context.Context, edits []moving.Edit, before configs) error {
	for len(edits) > 0 {
		var step []resourceChange
		step, edits = takeStep(edits, before)
		err := admin.RunEach(step, func(r resourceChange) error {
			err := retry(ctx, func() error { return ignoreDeleted(e.c.Alter(ctx, r.resource, r.changes...)) })
			if err != nil {
				return fmt.Errorf("cannot change %s: %w", r.changes[len(r.changes)-1].Name, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// resourceChange is one request.
type resourceChange struct {
	resource client.Resource
	changes  []configChange
}

// takeStep returns the requests for the first edits that may overlap: those of different topics. Any other resource
// has a step of its own, because the records of a throttle must be written before it, and removed after it.
func takeStep(edits []moving.Edit, before configs) (step []resourceChange, rest []moving.Edit) {
	taken := map[client.Resource]bool{}
	for i, edit := range edits {
		resource := resourceOf(edit)
		if i == 0 || resource != resourceOf(edits[i-1]) {
			if i > 0 && (edit.Topic == "" || edits[0].Topic == "" || taken[resource]) {
				return step, edits[i:]
			}
			taken[resource] = true
			step = append(step, resourceChange{resource: resource})
		}
		last := &step[len(step)-1]
		if !slices.ContainsFunc(last.changes, func(c configChange) bool { return c.Name == edit.Key }) {
			last.changes = append(last.changes, toChange(edit, before[edit.Topic][edit.Key]))
		}
	}
	return step, nil
}

// commit is apply for the edits of a run. It also waits until they can be read back.
func (e *Engine) commit(ctx context.Context, edits []balance.Edit, before configs) error {
	var wrapped []moving.Edit
	var topics []string
	for _, edit := range edits {
		wrapped = append(wrapped, moving.Edit{Edit: edit})
		topics = append(topics, edit.Topic)
	}
	if err := e.apply(ctx, wrapped, before); err != nil {
		return err
	}
	return retry(ctx, func() error {
		now, err := e.readConfigs(ctx, topics...)
		for _, edit := range edits {
			if values := now[edit.Topic]; values != nil && !isInEffect(edit, before[edit.Topic][edit.Key], values) {
				return fmt.Errorf("the change of %s has not taken effect", edit.Key)
			}
		}
		return err
	})
}

func isInEffect(edit balance.Edit, before string, now map[string]string) bool {
	value, isSet := now[edit.Key]
	if edit.Topic == "" { // the values of a run record's keys are hidden
		return isSet == (edit.Value != "") && (value == "" || value == edit.Value)
	}
	// Other moves may have changed the rest of the list meanwhile.
	added, removed, items := listOnlyIn(edit.Value, before), listOnlyIn(before, edit.Value), balance.SplitList(value)
	return len(balance.Without(added, items...)) == 0 && len(balance.Without(removed, items...)) == len(removed)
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

func listOnlyIn(list, other string) []string {
	return balance.Without(balance.SplitList(list), balance.SplitList(other)...)
}
