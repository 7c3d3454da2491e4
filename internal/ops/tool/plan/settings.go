package plan

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/measure/capacity"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/sizing"
	"weir/internal/ops/cli"
)

const (
	checkIntervalKey       = "log.retention.check.interval.ms"
	defaultCheckIntervalMs = 300_000
	topicsPerRequest       = 1000
)

func listTopicKeys() []string {
	return []string{
		"cleanup.policy", "retention.ms", "retention.bytes", "segment.ms", "segment.bytes", "file.delete.delay.ms",
		"remote.storage.enable", "remote.log.copy.disable", "local.retention.ms", "local.retention.bytes",
		"min.insync.replicas", "min.compaction.lag.ms", meaning.ReportCleanupSuspended,
	}
}

func (m *measurement) readSettings(ctx context.Context, c *client.Client, source int32) {
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	checkMs, err := m.readClusterSettings(limited, c, source)
	if err != nil {
		m.LacksState = true
		m.addGap("the brokers' settings, for which the defaults count: %v",
			explain(err, "DESCRIBE_CONFIGS on the cluster"))
	}
	var names []string
	for _, p := range m.Partitions {
		names = append(names, p.Topic)
	}
	names = slices.Compact(names)
	m.Topics = map[string]sizing.Topic{}
	var failure error
	for chunk := range slices.Chunk(names, topicsPerRequest) {
		values, err := c.TopicConfigs(ctx, source, chunk, listTopicKeys()...)
		failure = cmp.Or(failure, err)
		if values == nil {
			break
		}
		for name, v := range values {
			m.Topics[name] = parseTopic(name, v, checkMs)
		}
	}
	if failure != nil {
		missing := slices.DeleteFunc(names, func(name string) bool { return m.Topics[name].MinISR > 0 })
		m.addGap("the retention and min.insync.replicas of %s: %v", cli.Some(missing),
			explain(failure, "DESCRIBE_CONFIGS on the topics"))
	}
	if source == client.AnyNode {
		source = m.listLive()[0]
	}
	limited, cancel = context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := c.CheckTopicsVisible(limited, source); err != nil {
		m.IsUncertain, m.LacksState = true, true
		m.addGap("topics that ACLs may hide: %v", err)
	}
}

// readClusterSettings sets the rule about racks, and returns how often retention runs, or its default.
func (m *measurement) readClusterSettings(ctx context.Context, c *client.Client, source int32) (int64, error) {
	resources := []client.Resource{{Type: kmsg.ConfigResourceTypeBroker}}
	if source != client.AnyNode {
		resources = append(resources, client.BrokerResource(source))
	}
	req := client.ConfigsRequest([]string{checkIntervalKey, config.KeyMinRacks, config.KeyMinRacksStrict}, resources...)
	res, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", source, req)
	checkMs := int64(defaultCheckIntervalMs)
	if err != nil {
		return checkMs, err
	}
	zones := map[int32]string{}
	for _, b := range m.Brokers {
		zones[b.ID] = b.Zone
	}
	for _, r := range res.Resources {
		if r.ResourceName == "" {
			m.Racks = racks.Parse(client.ValuesOf(r), zones)
		} else {
			checkMs = parseNumber(client.ValuesOf(r)[checkIntervalKey], checkMs)
		}
	}
	return checkMs, nil
}

func parseNumber(text string, otherwise int64) int64 {
	n, err := strconv.ParseInt(config.Trim(text), 10, 64)
	if err != nil {
		return otherwise
	}
	return n
}

// parseTopic returns what limits a topic on the brokers' disks.
func parseTopic(name string, values client.ConfigValues, checkMs int64) sizing.Topic {
	var cleanup admin.Cleanup
	cleanup.Set("cleanup.policy", values["cleanup.policy"])
	if values[meaning.ReportCleanupSuspended] == "true" {
		cleanup = admin.Cleanup{}
	}
	t := sizing.Topic{
		MinISR: int(max(parseNumber(values["min.insync.replicas"], 1), 1)),
		// The share coordinator trims its topic itself.
		IsCompacted:     cleanup.Compact || name == "__share_group_state",
		CompactionLagMs: parseNumber(values["min.compaction.lag.ms"], 0),
		IsTiered: config.IsTrue(values["remote.storage.enable"]) &&
			!config.IsTrue(values["remote.log.copy.disable"]),
	}
	limit := func(key string) int64 {
		const asRetention = -2
		local := parseNumber(values["local."+key], asRetention)
		switch {
		case !cleanup.Delete:
			return -1
		case t.IsTiered && local != asRetention:
			return local
		}
		return parseNumber(values[key], -1)
	}
	t.Retention = capacity.Retention{
		Bytes: limit("retention.bytes"), Ms: limit("retention.ms"),
		SegmentBytes: parseNumber(values["segment.bytes"], 0), SegmentMs: parseNumber(values["segment.ms"], 0),
		CheckMs: checkMs, DeleteDelayMs: parseNumber(values["file.delete.delay.ms"], 0),
	}
	return t
}
