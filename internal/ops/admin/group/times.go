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

	"weir/internal/addon/lag"
	"weir/internal/addon/lag/probe"
	"weir/internal/common/base/meaning"
	"weir/internal/common/config"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// Effort bounds a measurement of times.
type Effort struct {
	Timeout time.Duration
	Bytes   int64   // of records, from all brokers together
	Memory  *Memory // of earlier measurements; may be nil
	Reach   Reach
	// Only chooses the positions to measure. The others keep their results. With nil, all are measured.
	Only func(*Status, client.Partition) bool
}

// Reach is how much a measurement may cost the applications that share its fetch quota.
type Reach uint8

// The reaches.
const (
	WithinQuota    Reach = iota // as much as delays no application
	UntilThrottled              // until a quota delays the reads
	// OneSmallRead is one read for each position, whatever the quota. That is enough to pass a few markers.
	OneSmallRead
	// OnlyFree reads nothing under a quota, and nothing from remote storage, so a script may repeat it at any rate.
	OnlyFree
)

var (
	errMayNotReadSettings = errors.New("DESCRIBE_CONFIGS on the topic is needed for its retention")
	// ErrNotRead means that the time ran out.
	ErrNotRead = errors.New("the records were not read")
)

// NeedsMoreEffort reports whether Measure has run out of time or bytes, or has spared a quota.
func NeedsMoreEffort(err error) bool {
	return errors.Is(err, ErrNotRead) || errors.Is(err, probe.ErrBudget) ||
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

// Measure reads the first unread records of surveyed groups. It fills in their Times, and takes what they will never
// receive off their lags. An error is one of the reasons why some positions are not measured; the others are valid.
func Measure(ctx context.Context, c *client.Client, groups []*Status, effort Effort) error {
	ctx, cancel := context.WithTimeout(ctx, effort.Timeout)
	defer cancel()
	nowMs := time.Now().UnixMilli()
	memory := cmp.Or(effort.Memory, new(Memory))
	chosen := choosePositions(groups, effort.Only)
	targets, targetsErr := findTargets(ctx, c, listTopicsWithBacklog(chosen))
	byLeader := map[int32][]probe.Query{}
	for _, u := range chosen {
		if t, ok := targets[u.partition]; ok && u.at.hasBacklog() {
			byLeader[t.leader] = append(byLeader[t.leader], t.query(u.group, u.at))
		}
	}
	memory.records.Trim(slices.Concat(slices.Collect(maps.Values(byLeader))...))
	readErr := refreshLeaders(ctx, c, memory, byLeader, effort, nowMs)
	for _, u := range chosen {
		u.store(&memory.records, targets[u.partition], nowMs)
	}
	err := cmp.Or(readErr, targetsErr)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w within %s", ErrNotRead, effort.Timeout)
	}
	return err
}

// unread is a position that is being measured.
type unread struct {
	group     *Status
	partition client.Partition
	at        Position
}

func choosePositions(groups []*Status, only func(*Status, client.Partition) bool) (chosen []unread) {
	for _, g := range groups {
		if g.Times == nil {
			g.Times = map[client.Partition]lag.Times{}
		}
		for p, at := range g.Positions {
			if only == nil || only(g, p) {
				chosen = append(chosen, unread{g, p, at})
			}
		}
	}
	return chosen
}

// store gives the group its result. The target is zero if it was not found.
func (u unread) store(records *probe.Memory, t target, nowMs int64) {
	g, at := u.group, u.at
	if !at.hasBacklog() {
		if at.Lag == 0 && at.End >= 0 && at.Offset <= at.End {
			g.Times[u.partition] = lag.CaughtUp()
		}
		return
	}
	q := t.query(g, at)
	at.Skipped = max(at.Skipped, records.Backlog(q).CountSkipped())
	at.Lag = min(at.Lag, at.End-at.Offset-at.Skipped) // a share group's may be smaller already
	g.Positions[u.partition], g.Times[u.partition] = at, records.Times(q, nowMs)
}

func (at Position) hasBacklog() bool { return at.Offset >= 0 && at.Offset < at.End && at.Lag != 0 }

func listTopicsWithBacklog(positions []unread) []string {
	names := map[string]bool{}
	for _, u := range positions {
		if u.at.hasBacklog() {
			names[u.partition.Topic] = true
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
		Partition: t.partition, Policy: t.policy, IsLive: len(g.Members) > 0,
		Offset: at.Offset, Start: at.Offset + at.Lost, End: at.End,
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
	keys := slices.Concat(retentionKeys, []string{
		config.TieredKey, mirror.StateKey, meaning.ReportCleanupSuspended, meaning.ReportFormer,
	})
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
	maps.Copy(values, admin.ParseFormer(values))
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
	var summary *mirror.Summary
	if err := mirror.SummaryKey.Read(values, &summary); err != nil {
		return probe.Policy{Tiered: settings.RemoteStorage}, fmt.Errorf("the mirror state of %s: %w", topic, err)
	}
	settings.IsCopy = summary != nil && summary.State != mirror.Ended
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
	if effort.Reach == WithinQuota || effort.Reach == OnlyFree {
		allowed = memory.findAllowance(ctx, c)
	}
	if effort.Reach == OnlyFree && allowed.reason != nil {
		return allowed.reason
	}
	leaders := slices.Sorted(maps.Keys(byLeader))
	failures := make([]error, len(leaders))
	var wg sync.WaitGroup
	for i, leader := range leaders {
		source := probe.Leader{Send: func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			return client.SendTo[kmsg.Response](ctx, c, "readRecordTimes", leader, req)
		}}
		budget := probe.Budget{
			Bytes: min(share, allowed.bytes), Buffers: c.Buffers,
			LocalOnly: effort.Reach == OnlyFree, ReadsOnce: effort.Reach == OneSmallRead,
		}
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
