package capture

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/backup"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/common/protocol/query"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/metadata/policy"
)

type configRow = kmsg.DescribeConfigsResponseResourceConfig

func newConfigsRequest(kind kmsg.ConfigResourceType, names []string, keys ...string) *kmsg.DescribeConfigsRequest {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		resource := kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys}
		req.Resources = append(req.Resources, resource)
	}
	return req
}

// isState reports whether a key describes what goes on in this cluster, and would be wrong in another.
func isState(key string) bool {
	if strings.HasPrefix(key, "weir.") {
		return !slices.ContainsFunc([]config.Scope{config.ScopeBroker, config.ScopeTopic, config.ScopeGroup},
			func(scope config.Scope) bool {
				_, isSetting := config.Lookup(scope, key)
				return isSetting
			})
	}
	return strings.Contains(key, ".replication.throttled.") || key == "replica.alter.log.dirs.io.max.bytes.per.second"
}

// readTopicConfigs reads those that the run does not have yet. After an error, a topic keeps its previous ones.
func (r *run) readTopicConfigs(ctx context.Context) {
	pending := slices.DeleteFunc(r.listTopics(), func(t *topic) bool { return t.hasConfigs })
	for _, t := range pending {
		t.hasConfigs = true
	}
	_ = r.retry(ctx, func() error { // each topic keeps its own error
		for some := range slices.Chunk(pending, namesPerRequest) {
			r.describeTopics(ctx, some)
		}
		pending = slices.DeleteFunc(pending, func(t *topic) bool {
			return t.configErr == nil || isDenied(t.configErr) || t.deleted
		})
		if len(pending) == 0 {
			return nil
		}
		r.refresh(ctx)
		return pending[0].configErr
	})
}

func (r *run) describeTopics(ctx context.Context, topics []*topic) {
	var names []string
	for _, t := range topics {
		names = append(names, t.Name)
		t.configErr = query.ErrIncomplete
	}
	res, ok := callAny[*kmsg.DescribeConfigsResponse](ctx, r, newConfigsRequest(kmsg.ConfigResourceTypeTopic, names))
	if !ok {
		return
	}
	for _, row := range res.Resources {
		i, found := slices.BinarySearch(names, row.ResourceName)
		if !found {
			continue
		}
		t := topics[i]
		t.configErr = cmp.Or(kerr.ErrorForCode(row.ErrorCode), t.unknown)
		if t.configErr == nil {
			r.setTopicConfigs(t, row.Configs, res.Version)
		}
		t.applyConfigs()
	}
}

func (r *run) setTopicConfigs(t *topic, rows []configRow, version int16) {
	t.LacksConfigs = false
	t.Configs = map[string]string{}
	t.Inherited = map[string]string{}
	for _, row := range rows {
		switch {
		case isDefault(row), isState(row.Name):
		case row.IsSensitive:
			r.omitSensitive(row.Name)
		case row.Value == nil:
		case row.Source == kmsg.ConfigSourceDynamicTopicConfig, version == 0 && !row.IsDefault:
			t.Configs[row.Name] = *row.Value
		default:
			t.Inherited[row.Name] = *row.Value
		}
	}
}

// isDefault reports whether a restored topic gets a value by itself. What a broker calls a default may come from its
// file: that is so for log.retention.hours, and before Kafka 1.1 for every key.
func isDefault(row configRow) bool {
	if !row.IsDefault && row.Source != kmsg.ConfigSourceDefaultConfig {
		return false
	}
	key, known := config.Lookup(config.ScopeTopic, row.Name)
	return !known || textOf(key.Default) == textOf(row.Value) || textOf(key.KafkaDefault()) == textOf(row.Value)
}

// applyConfigs derives what the run needs to know from the topic's configs.
func (t *topic) applyConfigs() {
	t.compacted = strings.Contains(t.configValue("cleanup.policy"), "compact")
	t.minISR = int(t.configNumber("min.insync.replicas", 1))
	ms := t.configNumber("delete.retention.ms", (24 * time.Hour).Milliseconds())
	t.deleteRetention = time.Duration(min(ms, t.deleteRetention.Milliseconds())) * time.Millisecond
}

func (t *topic) configValue(key string) string { return cmp.Or(t.Configs[key], t.Inherited[key]) }

func (t *topic) configNumber(key string, fallback int64) int64 {
	number, err := strconv.ParseInt(t.configValue(key), 10, 64)
	if err != nil {
		return fallback
	}
	return number
}

func (r *run) omitSensitive(key string) {
	r.omissions.add("Sensitive configs are left out, because no client can read them", key)
}

// readSettings reads the dynamic configs of everything but topics.
func (r *run) readSettings(ctx context.Context) {
	const cluster, groups, metrics = "Cluster-wide configs", "Configs of groups", "Client metrics subscriptions"
	r.readResources(ctx, cluster, kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig, "")
	r.readHiddenSettings(ctx)
	names := r.listResources(ctx, groups, kmsg.ConfigResourceTypeGroupConfig)
	r.readResources(ctx, groups, kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig, names...)
	names = r.listResources(ctx, metrics, kmsg.ConfigResourceTypeClientMetrics)
	r.readResources(ctx, metrics, kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigSourceClientMetricsConfig, names...)
	brokers := r.Client.Brokers()
	clock.All(r.Clock, len(brokers), parallelRequests, func(i int) { r.checkBrokerConfigs(ctx, brokers[i]) })
}

func (r *run) listResources(ctx context.Context, what string, kind kmsg.ConfigResourceType) []string {
	req := &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(kind)}}
	res, ok := callAny[*kmsg.ListConfigResourcesResponse](ctx, r, req)
	if !ok || !r.checkCode(what, res.ErrorCode) {
		return nil
	}
	if res.Version == 0 && kind != kmsg.ConfigResourceTypeClientMetrics {
		r.omissions.add(what+", if there are any, are left out, because this version of Kafka does not list them", "")
		return nil
	}
	var names []string
	for _, row := range res.ConfigResources {
		names = append(names, row.Name)
	}
	slices.Sort(names)
	return names
}

func (r *run) readResources(ctx context.Context, what string, kind kmsg.ConfigResourceType, own kmsg.ConfigSource,
	names ...string,
) {
	for some := range slices.Chunk(names, namesPerRequest) {
		req := newConfigsRequest(kind, some)
		req.IncludeSynonyms = kind == kmsg.ConfigResourceTypeBroker
		res, ok := callAny[*kmsg.DescribeConfigsResponse](ctx, r, req)
		if !ok || res.Version == 0 { // such a cluster has dynamic configs only for topics
			return
		}
		for _, resource := range res.Resources {
			if resource.ErrorCode != 0 {
				r.omit(what, kerr.ErrorForCode(resource.ErrorCode), resource.ResourceName)
			}
			for _, row := range resource.Configs {
				if row.Source == own && !isState(row.Name) {
					r.addSetting(kind, resource.ResourceName, row)
				}
			}
		}
	}
}

func (r *run) addSetting(kind kmsg.ConfigResourceType, resource string, row configRow) {
	if row.Value == nil {
		r.omitSensitive(row.Name)
		return
	}
	setting := backup.Setting{ResourceType: int8(kind), Resource: resource, Key: row.Name, Value: *row.Value}
	for _, s := range row.ConfigSynonyms {
		if config.IsBuiltInMinISR(config.Synonym{Name: s.Name, Value: s.Value, Source: int8(s.Source)}) {
			setting.Value = meaning.BuiltInMinISR
		}
	}
	r.point.Settings = append(r.point.Settings, setting)
}

// readHiddenSettings reads the cluster-wide keys that Weir returns only on request. A refusal has been reported for
// the others already.
func (r *run) readHiddenSettings(ctx context.Context) {
	req := newConfigsRequest(kmsg.ConfigResourceTypeBroker, []string{""}, policy.ListKey, mirror.StateKey)
	res, ok := callAny[*kmsg.DescribeConfigsResponse](ctx, r, req)
	if !ok {
		return
	}
	for _, resource := range res.Resources {
		for _, row := range resource.Configs {
			if _, isProtection := policy.ParseKey(row.Name); isProtection {
				r.addSetting(kmsg.ConfigResourceTypeBroker, "", row)
			}
			if link, isLink := strings.CutPrefix(row.Name, meaning.MirrorLinkPrefix); isLink {
				r.omissions.add("Mirror links are left out, and their topics are restored as ordinary ones", link)
			}
		}
	}
}

func (r *run) checkBrokerConfigs(ctx context.Context, broker int32) {
	const sentence = "Configs of single brokers are left out"
	id := strconv.Itoa(int(broker))
	req := newConfigsRequest(kmsg.ConfigResourceTypeBroker, []string{id})
	res, err := query.Call[*kmsg.DescribeConfigsResponse](ctx, r.connect(broker), req)
	if err != nil || len(res.Resources) != 1 || res.Resources[0].ErrorCode != 0 {
		r.omissions.add(sentence, "any of broker "+id)
		return
	}
	for _, row := range res.Resources[0].Configs {
		if row.Source == kmsg.ConfigSourceDynamicBrokerConfig && !isState(row.Name) {
			r.omissions.add(sentence, row.Name)
		}
	}
}
