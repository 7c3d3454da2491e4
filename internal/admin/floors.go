package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin/client"
	"weir/internal/metadata/policy"
)

// floorKeys are the settings that a retention floor holds, with the brokers' keys for their defaults.
var floorKeys = map[string]string{
	"cleanup.policy":        "log.cleanup.policy",
	"retention.ms":          "log.retention.ms",
	"retention.bytes":       "log.retention.bytes",
	"delete.retention.ms":   "log.cleaner.delete.retention.ms",
	"min.compaction.lag.ms": "log.cleaner.min.compaction.lag.ms",
	"max.compaction.lag.ms": "log.cleaner.max.compaction.lag.ms",
}

// brokerSurvey reads keys from some brokers. It returns a result for each, in their order.
type brokerSurvey func(brokers []int32) []brokerKeys

// cacheSurvey remembers failures too, so that a frozen broker costs one timeout, however many topics it holds.
// The result is not safe for concurrent use.
func cacheSurvey(read brokerSurvey) brokerSurvey {
	known := map[int32]brokerKeys{}
	return func(brokers []int32) (results []brokerKeys) {
		missing := slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool {
			_, isKnown := known[id]
			return isKnown
		})
		for i, result := range read(missing) {
			known[missing[i]] = result
		}
		for _, id := range brokers {
			results = append(results, known[id])
		}
		return results
	}
}

func surveyDefaults(ctx context.Context, c *client.Client, brokers []int32) []brokerKeys {
	keys := append(slices.Collect(maps.Values(floorKeys)), "log.retention.minutes", "log.retention.hours")
	return surveyBrokers(ctx, c, brokers, keys...)
}

// keepsRecords reports whether a topic is seen to lose no record when its retention floor ends.
func keepsRecords(ctx context.Context, c *client.Client, name string, readDefaults brokerSurvey) bool {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	t, err := DescribeTopic(ctx, c, name)
	if err != nil {
		return errors.Is(err, ErrNoTopic)
	}
	starts := LeaderOffsets(ctx, c, t.Partitions, LogStart)
	ends := LeaderOffsets(ctx, c, t.Partitions, HighWatermark)
	filled := slices.DeleteFunc(slices.Clone(t.Partitions), func(p Partition) bool {
		return isSameOffset(starts[p.ID], ends[p.ID])
	})
	if len(filled) == 0 {
		return true
	}
	retentionMs, isKnown := readRetentionWithoutFloor(ctx, c, name, filled, readDefaults)
	if !isKnown || retentionMs < 0 {
		return isKnown
	}
	// Retention begins with the oldest segment, so nothing expires if the first record is young enough.
	young := LeaderOffsets(ctx, c, filled, Query(max(0, time.Now().UnixMilli()-retentionMs)))
	return !slices.ContainsFunc(filled, func(p Partition) bool { return !isSameOffset(starts[p.ID], young[p.ID]) })
}

func isSameOffset(a, b Offset) bool { return a.Err == nil && b.Err == nil && a.At == b.At }

// readRetentionWithoutFloor is findShorterRetention for the brokers that hold some partitions of a topic.
func readRetentionWithoutFloor(
	ctx context.Context, c *client.Client, topic string, of []Partition, readDefaults brokerSurvey,
) (int64, bool) {
	topicKeys := append(slices.Collect(maps.Keys(floorKeys)), policy.TopicKey)
	req := client.ConfigsRequest(topicKeys, client.TopicResource(topic))
	resp, err := client.SendWhole[*kmsg.DescribeConfigsResponse](ctx, c, "describeConfigs", client.AnyNode, req)
	if err != nil {
		return 0, false
	}
	row, err := client.Single(resp.Resources)
	if err != nil {
		return 0, false
	}
	current := client.ValuesOf(row)
	if reason, isReported := current[policy.TopicKey]; isReported && reason == "" { // it has no floor to lose
		return -1, true
	}
	var inherited []string
	for _, entry := range row.Configs {
		hasEffect := floorKeys[entry.Name] != "" && appliesTo(current["cleanup.policy"], entry.Name)
		if hasEffect && entry.Source != kmsg.ConfigSourceDynamicTopicConfig {
			inherited = append(inherited, entry.Name)
		}
	}
	if len(inherited) == 0 { // the topic's own settings decide, and this client may not be allowed to read the defaults
		return -1, true
	}
	var holders []int32
	for _, p := range of {
		holders = append(holders, p.Replicas...)
	}
	slices.Sort(holders)
	var defaults []map[string]string
	for _, broker := range readDefaults(slices.Compact(holders)) {
		if broker.err != nil {
			return 0, false
		}
		defaults = append(defaults, broker.values)
	}
	return findShorterRetention(current, inherited, defaults)
}

// findShorterRetention returns the lowest of the brokers' retention times that is below a topic's, or -1 for none.
// It returns false if another inherited key can delete records.
func findShorterRetention(current map[string]string, inherited []string, brokers []map[string]string) (int64, bool) {
	shortest := int64(-1)
	for _, defaults := range brokers {
		for _, key := range inherited {
			value := defaults[floorKeys[key]]
			if key == "retention.ms" {
				value = findDefaultRetention(defaults)
			}
			if !appliesTo(current["cleanup.policy"], key) || DataLossRisk(key, current[key], &value) == "" {
				continue
			}
			ms, err := strconv.ParseInt(value, 10, 64)
			if key != "retention.ms" || err != nil {
				return 0, false
			}
			if shortest < 0 || ms < shortest {
				shortest = ms
			}
		}
	}
	return shortest, true
}

// appliesTo reports whether one of floorKeys has an effect under a cleanup policy.
func appliesTo(cleanupPolicy, key string) bool {
	switch key {
	case "cleanup.policy":
		return true
	case "retention.ms", "retention.bytes":
		return strings.Contains(cleanupPolicy, "delete")
	}
	return strings.Contains(cleanupPolicy, "compact")
}

// findDefaultRetention returns a broker's retention time in milliseconds, or "" if it is unknown.
func findDefaultRetention(defaults map[string]string) string {
	units := []time.Duration{time.Millisecond, time.Minute, time.Hour}
	for i, key := range []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"} {
		if count, err := strconv.ParseInt(defaults[key], 10, 64); err == nil {
			return strconv.FormatInt(count*units[i].Milliseconds(), 10)
		}
	}
	return ""
}
