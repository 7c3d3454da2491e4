package group

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/base/meaning"
	"weir/internal/config"
	"weir/internal/lag"
	"weir/internal/lag/probe"
	"weir/internal/metadata/mirror"
)

// Effort bounds a measurement of times.
type Effort struct {
	Timeout time.Duration
	Bytes   int64   // of records, from all brokers together
	Memory  *Memory // of earlier measurements; may be nil
	// UsesQuota allows reading until a quota delays the reads, and with them the applications that share it.
	UsesQuota bool
}

var (
	errMayNotReadSettings = errors.New("DESCRIBE_CONFIGS on the topic is needed for its retention")
	errNotRead            = errors.New("the records were not read")
)

// NeedsMoreEffort reports whether MeasureTimes has run out of time or bytes, or has spared a quota.
func NeedsMoreEffort(err error) bool {
	return errors.Is(err, errNotRead) || errors.Is(err, probe.ErrBudget) ||
		errors.Is(err, errSharedQuota) || errors.Is(err, errUnknownQuotas)
}

// HasNoPartitions reports whether the group is known to have no lag that could be timed.
func (s *Status) HasNoPartitions() bool { return len(s.Positions) == 0 && s.LagComplete() }

// WorstTimes returns the largest age and the earliest deadline of the group's partitions.
func (s *Status) WorstTimes() lag.Times {
	parts := make([]lag.Times, 0, len(s.Positions)+1)
	for p := range s.Positions {
		parts = append(parts, s.Times[p])
	}
	if s.OffsetsErr != nil || s.LagErr != nil { // partitions may be missing
		parts = append(parts, lag.Times{})
	}
	return lag.Worst(parts...)
}

// MeasureTimes fills in the Times of surveyed groups, by reading their first unread records. An error is one of the
// reasons why some times are not measured; the others are valid.
func MeasureTimes(ctx context.Context, c *client.Client, groups []*Status, effort Effort) error {
	ctx, cancel := context.WithTimeout(ctx, effort.Timeout)
	defer cancel()
	nowMs := time.Now().UnixMilli()
	memory := cmp.Or(effort.Memory, new(Memory))
	targets, targetsErr := findTargets(ctx, c, listTopicsWithBacklog(groups))
	byLeader := map[int32][]probe.Query{}
	for _, g := range groups {
		for p, at := range g.Positions {
			if t, ok := targets[p]; ok && at.hasBacklog() {
				byLeader[t.leader] = append(byLeader[t.leader], t.query(g, at))
			}
		}
	}
	memory.records.Trim(slices.Concat(slices.Collect(maps.Values(byLeader))...))
	readErr := refreshLeaders(ctx, c, memory, byLeader, effort, nowMs)
	for _, g := range groups {
		g.Times = map[client.Partition]lag.Times{}
		for p, at := range g.Positions {
			if t, ok := targets[p]; ok && at.hasBacklog() {
				g.Times[p] = memory.records.Times(t.query(g, at), nowMs)
			} else if at.Lag == 0 && at.End >= 0 && at.Offset <= at.End {
				g.Times[p] = lag.CaughtUp()
			}
		}
	}
	err := cmp.Or(readErr, targetsErr)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w within %s", errNotRead, effort.Timeout)
	}
	return err
}

func (at Position) hasBacklog() bool { return at.Offset >= 0 && at.Offset < at.End && at.Lag != 0 }

func listTopicsWithBacklog(groups []*Status) []string {
	names := map[string]bool{}
	for _, g := range groups {
		for p, at := range g.Positions {
			if at.hasBacklog() {
				names[p.Topic] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// target is a partition that has a leader.
type target struct {
	partition probe.Partition
	policy    probe.Policy
	leader    int32
}

func (t target) query(g *Status, at Position) probe.Query {
	return probe.Query{
		Partition: t.partition, Policy: t.policy, Offset: at.Offset, End: at.End, IsLive: len(g.Members) > 0,
	}
}

// findTargets also returns the partitions of topics whose settings it cannot read, along with the reason.
func findTargets(ctx context.Context, c *client.Client, topics []string) (map[client.Partition]target, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	req := client.MetadataRequest(topics...)
	req.IncludeTopicAuthorizedOperations = true
	metadata, err := client.Send[*kmsg.MetadataResponse](ctx, c, "describeTopics", req)
	if err != nil {
		return nil, err
	}
	described := slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil })
	policies, err := readPolicies(ctx, c, described)
	targets := map[client.Partition]target{}
	for _, t := range described {
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				continue
			}
			id := probe.Partition{Topic: *t.Topic, TopicID: t.TopicID, Index: p.Partition, LeaderEpoch: p.LeaderEpoch}
			targets[client.Partition{Topic: id.Topic, Partition: id.Index}] = target{id, policies[id.Topic], p.Leader}
		}
	}
	return targets, err
}

// readPolicies asks only for what it may, because brokers log each denial.
func readPolicies(
	ctx context.Context, c *client.Client, topics []kmsg.MetadataResponseTopic,
) (map[string]probe.Policy, error) {
	var allowed []string
	var denial error
	for _, t := range topics {
		if t.AuthorizedOperations&(1<<kmsg.ACLOperationDescribeConfigs) != 0 {
			allowed = append(allowed, *t.Topic)
		} else {
			denial = errMayNotReadSettings
		}
	}
	if len(allowed) == 0 {
		return nil, denial
	}
	keys := slices.Concat(retentionKeys, []string{config.TieredKey, mirror.StateKey, meaning.ReportCleanupSuspended})
	configs, err := c.TopicConfigs(ctx, client.AnyNode, allowed, keys...)
	policies := map[string]probe.Policy{}
	for topic, values := range configs {
		var reason error
		policies[topic], reason = parsePolicy(topic, values)
		err = cmp.Or(err, reason)
	}
	return policies, cmp.Or(err, denial)
}

var retentionKeys = []string{"cleanup.policy", string(lag.ByTime), string(lag.BySize)}

// parsePolicy returns an error along with a policy whose retention is not known.
func parsePolicy(topic string, values client.ConfigValues) (probe.Policy, error) {
	var cleanup admin.Cleanup
	settings := config.Topic{RemoteStorage: config.Tiered(values)}
	for _, key := range retentionKeys {
		value, isSet := values[key]
		if !isSet {
			return probe.Policy{Tiered: settings.RemoteStorage}, fmt.Errorf("topic %s has no %s", topic, key)
		}
		cleanup.Set(key, value)
	}
	settings.CleanupDelete, settings.CleanupCompact = cleanup.Delete, cleanup.Compact
	settings.RetentionMs, settings.RetentionBytes = cleanup.RetentionMs, cleanup.RetentionBytes
	settings.CleanupSuspended = values[meaning.ReportCleanupSuspended] == "true"
	if state, ok := values[mirror.StateKey]; ok {
		var summary mirror.Summary
		if err := json.Unmarshal([]byte(state), &summary); err != nil {
			return probe.Policy{Tiered: settings.RemoteStorage}, fmt.Errorf("the mirror state of %s: %w", topic, err)
		}
		settings.Mirrored = summary.State != mirror.Ended
	}
	policy := probe.NewPolicy(topic, settings)
	if !policy.Known {
		return policy, fmt.Errorf("%s is a mirror, so its source decides when records are deleted", topic)
	}
	return policy, nil
}

// refreshLeaders reads from all leaders at once, so that a silent one costs only its own partitions.
func refreshLeaders(
	ctx context.Context, c *client.Client, memory *Memory, byLeader map[int32][]probe.Query, effort Effort, nowMs int64,
) error {
	if len(byLeader) == 0 {
		return nil
	}
	allowed, share := allowAll(), effort.Bytes/int64(len(byLeader))
	if !effort.UsesQuota {
		allowed = memory.findAllowance(ctx, c)
	}
	leaders := slices.Sorted(maps.Keys(byLeader))
	failures := make([]error, len(leaders))
	var wg sync.WaitGroup
	for i, leader := range leaders {
		source := probe.Leader{Send: func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			return client.SendTo[kmsg.Response](ctx, c, "readRecordTimes", leader, req)
		}}
		budget := probe.Budget{Bytes: min(share, allowed.bytes), Buffers: c.Buffers}
		wg.Go(func() {
			err := memory.records.Refresh(ctx, source, byLeader[leader], budget, nowMs)
			switch {
			case errors.Is(err, probe.ErrThrottled):
				memory.keepAllowance(allowance{0, probe.ErrThrottled}, throttledPause)
			case errors.Is(err, probe.ErrBudget) && allowed.bytes < share:
				err = allowed.reason
			}
			failures[i] = err
		})
	}
	wg.Wait()
	return cmp.Or(failures...)
}
