package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/lag"
	"weir/internal/lag/probe"
)

// Effort bounds a measurement of times.
type Effort struct {
	Timeout time.Duration
	Bytes   int64         // of records, from all brokers together
	Memory  *probe.Memory // of earlier measurements; may be nil
}

var (
	errMayNotReadSettings = errors.New("DESCRIBE_CONFIGS on the topic is needed for its retention")
	errNotRead            = errors.New("the records were not read")
)

// NeedsMoreEffort reports whether MeasureTimes has run out of time or bytes.
func NeedsMoreEffort(err error) bool {
	return errors.Is(err, errNotRead) || errors.Is(err, probe.ErrBudget)
}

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
	memory := cmp.Or(effort.Memory, new(probe.Memory))
	targets, targetsErr := findTargets(ctx, c, listTopicsWithBacklog(groups))
	byLeader := map[int32][]probe.Query{}
	for _, g := range groups {
		for p, at := range g.Positions {
			if t, ok := targets[p]; ok && at.hasBacklog() {
				byLeader[t.leader] = append(byLeader[t.leader], t.query(g, at))
			}
		}
	}
	memory.Trim(slices.Concat(slices.Collect(maps.Values(byLeader))...))
	readErr := refreshLeaders(ctx, c, memory, byLeader, effort.Bytes, nowMs)
	for _, g := range groups {
		g.Times = map[client.Partition]lag.Times{}
		for p, at := range g.Positions {
			if t, ok := targets[p]; ok && at.hasBacklog() {
				g.Times[p] = memory.Times(t.query(g, at), nowMs)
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
	const tieredKey = "remote.storage.enable"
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
	keys := []string{"cleanup.policy", string(lag.ByTime), string(lag.BySize)}
	configs, err := c.TopicConfigs(ctx, client.AnyNode, allowed, append(keys, tieredKey)...)
	policies := map[string]probe.Policy{}
	for topic, values := range configs {
		var cleanup admin.Cleanup
		isKnown := true
		for _, key := range keys {
			value, isSet := values[key]
			cleanup.Set(key, value)
			isKnown = isKnown && isSet
		}
		policies[topic] = probe.Policy{
			Retention: lag.Retention{
				Known: isKnown, Deletes: cleanup.Delete, Ms: cleanup.RetentionMs, Bytes: cleanup.RetentionBytes,
			},
			Compacted: cleanup.Compact, Tiered: values[tieredKey] == "true",
		}
	}
	return policies, cmp.Or(err, denial)
}

// refreshLeaders reads from all leaders at once, so that a silent one costs only its own partitions.
func refreshLeaders(
	ctx context.Context, c *client.Client, memory *probe.Memory, byLeader map[int32][]probe.Query, bytes, nowMs int64,
) error {
	leaders := slices.Sorted(maps.Keys(byLeader))
	failures := make([]error, len(leaders))
	var wg sync.WaitGroup
	for i, leader := range leaders {
		source := probe.Leader{Send: func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			return client.SendTo[kmsg.Response](ctx, c, "readRecordTimes", leader, req)
		}}
		budget := probe.Budget{Bytes: bytes / int64(len(leaders))}
		wg.Go(func() { failures[i] = memory.Refresh(ctx, source, byLeader[leader], budget, nowMs) })
	}
	wg.Wait()
	return cmp.Or(failures...)
}
