package configs

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

var resourceTypes = map[string]kmsg.ConfigResourceType{
	"topics": kmsg.ConfigResourceTypeTopic, "brokers": kmsg.ConfigResourceTypeBroker, "broker-loggers": kmsg.ConfigResourceTypeBrokerLogger,
	"client-metrics": kmsg.ConfigResourceTypeClientMetrics, "groups": kmsg.ConfigResourceTypeGroupConfig,
}

// sources are the places that a value can come from, as Apache Kafka's tools call them.
var sources = map[kmsg.ConfigSource]string{
	kmsg.ConfigSourceDynamicTopicConfig: "DYNAMIC_TOPIC_CONFIG", kmsg.ConfigSourceDynamicBrokerConfig: "DYNAMIC_BROKER_CONFIG",
	kmsg.ConfigSourceDynamicDefaultBrokerConfig: "DYNAMIC_DEFAULT_BROKER_CONFIG", kmsg.ConfigSourceStaticBrokerConfig: "STATIC_BROKER_CONFIG",
	kmsg.ConfigSourceDefaultConfig: "DEFAULT_CONFIG", kmsg.ConfigSourceDynamicBrokerLoggerConfig: "DYNAMIC_BROKER_LOGGER_CONFIG",
	kmsg.ConfigSourceClientMetricsConfig: "DYNAMIC_CLIENT_METRICS_CONFIG", kmsg.ConfigSourceGroupConfig: "DYNAMIC_GROUP_CONFIG",
}

// own is the source of an entity's own settings.
func (e entity) own() kmsg.ConfigSource {
	switch e.kind {
	case "topics":
		return kmsg.ConfigSourceDynamicTopicConfig
	case "brokers":
		if e.name == "" {
			return kmsg.ConfigSourceDynamicDefaultBrokerConfig
		}
		return kmsg.ConfigSourceDynamicBrokerConfig
	case "broker-loggers":
		return kmsg.ConfigSourceDynamicBrokerLoggerConfig
	case "client-metrics":
		return kmsg.ConfigSourceClientMetricsConfig
	}
	return kmsg.ConfigSourceGroupConfig
}

func (t *tool) describeResources(ctx context.Context) error {
	e := t.who[0]
	var names []string
	var incomplete error
	if e.named && t.Has("all") { // what is at its default is known of everything, also of groups that come later
		return t.describeResource(ctx, e)
	}
	if !e.named || e.name != "" || e.kind != "brokers" {
		names, incomplete = t.names(ctx, e.kind)
	}
	if e.named && slices.Contains(names, e.name) {
		incomplete = nil
	}
	if incomplete != nil && (e.named || len(names) == 0) {
		return incomplete
	}
	switch {
	case !e.named:
		if e.kind == "brokers" {
			names = append(names, "")
		}
	case e.name != "" && slices.Contains(names, e.name), e.name == "" && e.kind == "brokers":
		names = []string{e.name}
	default:
		t.Problemf("The %s '%s' doesn't exist and doesn't have dynamic config.\n", e.single(), e.name)
		return nil
	}
	if e.kind != "brokers" && e.kind != "broker-loggers" {
		return cmp.Or(incomplete, t.describeTogether(ctx, e.kind, names))
	}
	type described = []kmsg.DescribeConfigsResponseResource
	answers, errs := admin.TryEach(names, func(name string) (described, error) { // only a node knows its own
		return t.Configs(ctx, true, client.Resource{Type: resourceTypes[e.kind], Name: name})
	})
	for i, name := range names {
		if errs[i] != nil {
			return errs[i]
		}
		t.printResource(entity{e.kind, name, true}, answers[i][0].Configs)
	}
	return nil
}

func (t *tool) describeTogether(ctx context.Context, kind string, names []string) error {
	var resources []client.Resource
	for _, name := range names {
		resources = append(resources, client.Resource{Type: resourceTypes[kind], Name: name})
	}
	for batch := range slices.Chunk(resources, client.ConfigsPerRequest) {
		described, err := t.ConfigsOfEach(ctx, true, batch...)
		if err != nil {
			return err
		}
		for _, r := range described {
			if err := client.Refused(r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
			t.printResource(entity{kind, r.ResourceName, true}, r.Configs)
		}
	}
	return nil
}

func (t *tool) describeResource(ctx context.Context, e entity) error {
	answers, err := t.Configs(ctx, true, client.Resource{Type: resourceTypes[e.kind], Name: e.name})
	if err != nil {
		return err
	}
	t.printResource(e, answers[0].Configs)
	return nil
}

func (t *tool) printResource(e entity, entries []kmsg.DescribeConfigsResponseResourceConfig) {
	if !t.Has("all") || e.kind == "brokers" && e.name == "" {
		entries = slices.DeleteFunc(entries, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Source != e.own() })
	}
	slices.SortFunc(entries, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return strings.Compare(a.Name, b.Name) })
	if t.Output != "" {
		for _, c := range entries {
			var value any
			if c.Value != nil {
				value = *c.Value
			}
			t.table.Add(strings.TrimSpace(e.single()+" "+e.name), c.Name, value, sources[c.Source], c.IsSensitive)
		}
		return
	}
	switch {
	case e.name == "":
		t.Printf("Default configs for brokers in the cluster are:\n")
	case t.Has("all"):
		t.Printf("All configs for %s %s are:\n", e.single(), e.name)
	default:
		t.Printf("Dynamic configs for %s %s are:\n", e.single(), e.name)
	}
	for _, c := range entries {
		synonyms := make([]string, len(c.ConfigSynonyms))
		for i, s := range c.ConfigSynonyms {
			synonyms[i] = sources[s.Source] + ":" + s.Name + "=" + orNull(s.Value)
		}
		t.Printf("  %s=%s sensitive=%t synonyms={%s}\n", c.Name, orNull(c.Value), c.IsSensitive, strings.Join(synonyms, ", "))
	}
}

func orNull(text *string) string {
	if text == nil {
		return "null"
	}
	return *text
}

// names are all of a kind: those that exist, and those that have settings without.
func (t *tool) names(ctx context.Context, kind string) ([]string, error) {
	if kind != "brokers" && kind != "broker-loggers" {
		if err := t.notByController(); err != nil && kind == "groups" {
			return nil, cli.Failf("Failed to find brokers to send ListGroups\n%v", err)
		} else if err != nil {
			return nil, err
		}
	}
	var out []string
	var incomplete error
	switch kind {
	case "topics":
		topics, err := t.AllTopics(ctx, true)
		for _, topic := range topics {
			out = append(out, *topic.Topic)
		}
		return slices.Sorted(slices.Values(out)), err
	case "brokers", "broker-loggers":
		ids, err := t.NodeIDs(ctx, "listNodes")
		for _, id := range ids {
			out = append(out, strconv.Itoa(int(id)))
		}
		return out, err
	case "groups":
		var groups []group.Listed
		groups, incomplete = group.ListAvailable(ctx, t.Client)
		if incomplete != nil && !errors.Is(incomplete, client.ErrCoordinatorOffline) {
			return nil, incomplete
		}
		for _, g := range groups {
			out = append(out, g.ID)
		}
	}
	configured, err := t.ListConfigured(ctx, resourceTypes[kind])
	if err != nil {
		return nil, err
	}
	for _, name := range configured {
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return slices.Sorted(slices.Values(out)), incomplete
}

func (t *tool) alterResource(ctx context.Context) error {
	e := t.who[0]
	if e.kind == "broker-loggers" {
		if err := t.checkLoggers(ctx, e); err != nil {
			return err
		}
	}
	resource := client.Resource{Type: resourceTypes[e.kind], Name: e.name}
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, s := range t.add {
		changes = append(changes, client.Set(s.name, s.value))
	}
	for _, name := range t.del {
		if name != "" {
			changes = append(changes, client.Unset(name))
		}
	}
	for _, c := range changes {
		if hint := keyHint(e.kind, c.Name); hint != "" {
			t.Hint("%s", hint)
		}
	}
	if err := t.Alter(ctx, resource, changes...); err != nil {
		return err
	}
	t.completed(e)
	return nil
}

func (t *tool) completed(e entity) {
	if e.name == "" {
		t.Noticef("Completed updating default config for %s in the cluster.\n", e.kind)
		return
	}
	t.Noticef("Completed updating config for %s %s.\n", e.single(), e.name)
}

// checkLoggers refuses loggers that the broker does not have: it would take them without effect.
func (t *tool) checkLoggers(ctx context.Context, e entity) error {
	answers, err := t.Configs(ctx, true, client.Resource{Type: resourceTypes[e.kind], Name: e.name})
	if err != nil {
		return err
	}
	has := func(name string) bool {
		return slices.ContainsFunc(answers[0].Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Name == name })
	}
	var unknown []string
	for _, s := range t.add {
		if !has(s.name) {
			unknown = append(unknown, s.name)
		}
	}
	for _, name := range t.del {
		if !has(name) {
			unknown = append(unknown, name)
		}
	}
	if unknown != nil {
		return cli.Misuse("Invalid broker logger(s): " + strings.Join(unknown, ","))
	}
	return nil
}
