// Package settings shows and changes the configuration of a topic or a broker, for the pages of both.
//
//	settings.go  reading, and which keys have no effect
//	table.go     the list of keys and values
//	change.go    the form and the preview
package settings

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/config"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/setting"
	"weir/internal/ops/console/ui"
	"weir/internal/ops/console/web"
)

// Entry is a key with its value and source.
type Entry = setting.Entry

// Owner is a topic or a broker.
type Owner struct {
	client.Resource
	Brokers []int32 // the live brokers that apply its settings
	ListURL string
	EditURL func(key string) string // of the form, which also posts there
}

func (o Owner) isTopic() bool { return o.Type == kmsg.ConfigResourceTypeTopic }

// Load returns all keys, sorted. The values of secrets are nil.
func (o Owner) Load(r *web.Request) ([]Entry, error) {
	entries, err := setting.Read(r.Ctx, r.Client, o.Resource)
	if err != nil {
		return nil, web.Needs(err, "%s", o.right(kmsg.ACLOperationDescribeConfigs))
	}
	for i, e := range entries {
		if key := o.key(e.Name); e.IsSensitive || key != nil && key.Sensitive {
			entries[i] = Entry{Name: e.Name, Source: e.Source, ReadOnly: e.ReadOnly, IsSensitive: true}
		}
	}
	return entries, nil
}

func (o Owner) right(operation kmsg.ACLOperation) web.Right {
	if o.isTopic() {
		return web.OnTopic(operation, o.Name)
	}
	return web.OnCluster(operation)
}

// Find returns one key.
func (o Owner) Find(r *web.Request, key string) (Entry, error) {
	entries, err := o.Load(r)
	if i := slices.IndexFunc(entries, func(e Entry) bool { return e.Name == key }); i >= 0 {
		return entries[i], nil
	}
	return Entry{}, cmp.Or(err, web.NotFound("There is no configuration key %q.", key))
}

// key returns nil for a key that Weir does not know.
func (o Owner) key(name string) *config.Key {
	if o.isTopic() {
		key, _ := config.Lookup(config.ScopeTopic, name)
		return key
	}
	key, _, _ := config.BaseKey(name)
	return key
}

// isOverride reports whether the owner's page can reset a value.
func (o Owner) isOverride(e Entry) bool {
	if o.isTopic() {
		return e.Source == kmsg.ConfigSourceDynamicTopicConfig
	}
	return e.Source == kmsg.ConfigSourceDynamicBrokerConfig || e.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
}

// isEditable leaves out secrets and key stores: their keys must change together, and for one listener.
func isEditable(e Entry) bool {
	return !e.ReadOnly && !e.IsSensitive && !strings.Contains(e.Name, "ssl.keystore.") && !strings.Contains(e.Name, "ssl.truststore.")
}

// ignoredByWeir says why setting a key does nothing on Weir, or returns "".
func (o Owner) ignoredByWeir(e Entry) string {
	switch key := o.key(e.Name); {
	case key == nil:
		return ""
	case !key.Honoured:
		return "Weir ignores this key."
	case !o.isTopic() && !e.ReadOnly && config.NotTaken(e.Name) != "":
		return "Weir reads this key only at start, from the configuration file."
	}
	return ""
}

// mayRunKafka reports whether one of the owner's brokers is Apache Kafka, or that cannot be told soon.
func (o Owner) mayRunKafka(r *web.Request) bool {
	brief, cancel := r.Briefly()
	defer cancel()
	return slices.ContainsFunc(o.Brokers, func(id int32) bool {
		isWeir, err := web.Cached(brief, "settings.weir "+ui.ID(id), time.Minute, func(ctx context.Context, c *client.Client) (bool, error) {
			return runsWeir(ctx, c, id)
		})
		return err != nil || !isWeir
	})
}

// runsWeir asks for a key that only Weir has. A refusal is a result, so that it is cached and not logged by the broker each time.
func runsWeir(ctx context.Context, c *client.Client, broker int32) (bool, error) {
	req := client.ConfigsRequest([]string{config.KeyFastDetection}, client.BrokerResource(broker))
	resp, err := client.SendTo[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", broker, req)
	if err != nil {
		return false, err
	}
	result, err := client.Single(resp.Resources)
	// Apache Kafka describes an unknown key of its file too, but as a secret.
	return len(result.Configs) == 1 && !result.Configs[0].IsSensitive, err
}
