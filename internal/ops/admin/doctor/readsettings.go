package doctor

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

const (
	brokerEntity = kmsg.ConfigResourceTypeBroker
	byTopic      = kmsg.ConfigSourceDynamicTopicConfig
)

var (
	topicThrottles  = []string{"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}
	brokerThrottles = []string{"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second"}
)

// settings reads what the checks need of topics and brokers.
func (r *reader) settings(ctx context.Context) error {
	var failed failures
	r.Settings, r.TopicSettings = map[int32]Settings{}, map[string]Settings{}
	for i, id := range r.listFittestFirst() {
		var topics []client.Resource
		if i == 0 { // every broker knows those of topics
			for _, t := range r.Topics {
				topics = append(topics, client.TopicResource(t.Name))
			}
		}
		keys := slices.Concat(topicKeys, cleanupKeys, topicThrottles, requirementSwitches)
		req := client.ConfigsRequest(keys, topics...)
		own := client.ConfigsRequest(slices.Concat(brokerKeys(), brokerThrottles), client.BrokerResource(id))
		req.Resources = append(req.Resources, own.Resources...)
		resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, r.Client, "describeConfigs", id, req)
		if err != nil {
			return err
		}
		for _, x := range resp.Resources {
			if err := client.Refused(x.ErrorCode, x.ErrorMessage); client.HasMoved(err) {
				r.Topics = slices.DeleteFunc(r.Topics, func(t Topic) bool { return t.Name == x.ResourceName })
			} else if err != nil {
				failed.add(x.ResourceName, err)
			} else if x.ResourceType == brokerEntity {
				r.addBrokerSettings(id, x)
			} else if t := r.Topic(x.ResourceName); t != nil {
				r.addTopicSettings(t, x)
			}
		}
	}
	slices.SortFunc(r.Throttles, func(a, b Throttle) int {
		return cmp.Or(strings.Compare(a.Entity, b.Entity), strings.Compare(a.Name, b.Name), strings.Compare(a.Key, b.Key))
	})
	r.Throttles = slices.Compact(r.Throttles) // each broker tells of the default
	return failed.err()
}

func settingsOf(x kmsg.DescribeConfigsResponseResource) Settings {
	out := Settings{}
	for _, c := range x.Configs {
		if c.Value != nil {
			out[c.Name] = Setting{Value: *c.Value, InFile: c.Source == kmsg.ConfigSourceStaticBrokerConfig, OfTopic: c.Source == byTopic}
		}
	}
	return out
}

func (c *Cluster) addBrokerSettings(id int32, x kmsg.DescribeConfigsResponseResource) {
	c.Settings[id] = settingsOf(x)
	for _, entry := range x.Configs {
		switch {
		case !slices.Contains(brokerThrottles, entry.Name):
		case entry.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig:
			c.Throttles = append(c.Throttles, Throttle{"brokers", "", entry.Name})
		case entry.Source == kmsg.ConfigSourceDynamicBrokerConfig:
			c.Throttles = append(c.Throttles, Throttle{"brokers", x.ResourceName, entry.Name})
		}
	}
}

func (c *Cluster) addTopicSettings(t *Topic, x kmsg.DescribeConfigsResponseResource) {
	settings := settingsOf(x)
	c.TopicSettings[t.Name] = settings
	c.Requirements.noteTopic(x)
	for _, entry := range x.Configs {
		switch value := settings[entry.Name].Value; {
		case entry.Name == "min.insync.replicas":
			if n, err := strconv.Atoi(value); err == nil {
				t.MinInSync = n
			}
			t.MinSource = entry.Source == byTopic
		case entry.Name == uncleanKey:
			t.Unclean = value == "true" && entry.Source == byTopic
		case slices.Contains(cleanupKeys, entry.Name):
			t.Cleanup.Set(entry.Name, value)
		case slices.Contains(topicThrottles, entry.Name) && value != "":
			c.Throttles = append(c.Throttles, Throttle{"topics", t.Name, entry.Name})
		}
	}
}
