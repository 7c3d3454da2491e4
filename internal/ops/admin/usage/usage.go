// Package usage says who uses a topic, and whether anyone does. It joins the brokers' accounts with the groups and the
// logs. Commands and the console share it.
//
//	usage.go    reading the evidence
//	users.go    the writers and readers, for display
//	verdict.go  whether a topic is unused
package usage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/load"
)

// Topic is the evidence of one topic's use. Each error says why a part of it is missing.
type Topic struct {
	admin.Topic
	ReadAt time.Time

	Use    load.TopicUse
	UseErr error // set if any broker's account is missing

	// NewestRecord is the largest timestamp in the logs, or zero. Producers choose timestamps.
	NewestRecord time.Time
	LogErr       error

	Groups    []*group.Status // with offsets or assignments in the topic
	GroupsErr error
}

// Read returns what can be known about the topics, in their order. It waits for the brokers' accounts and the logs for
// up to timeout, and for the groups as long as group.Readers does.
func Read(ctx context.Context, c *client.Client, topics []admin.Topic, timeout time.Duration) []*Topic {
	var groups []*group.Status
	var err error
	var wg sync.WaitGroup
	wg.Go(func() { groups, err = group.ReadersStrictly(ctx, c, admin.TopicNames(topics)...) })
	all := readBrokers(ctx, c, topics, timeout)
	wg.Wait()
	addGroups(all, groups, err)
	return all
}

// readBrokers returns the evidence without the groups.
func readBrokers(ctx context.Context, c *client.Client, topics []admin.Topic, timeout time.Duration) []*Topic {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	all := make([]*Topic, len(topics))
	for i, t := range topics {
		all[i] = &Topic{Topic: t}
	}
	var wg sync.WaitGroup
	wg.Go(func() { readLogs(ctx, c, all) })
	uses, err := load.ReadTopicUse(ctx, c, admin.TopicNames(topics)...)
	wg.Wait()
	for _, t := range all {
		t.ReadAt, t.UseErr = time.Now(), err
		if err == nil {
			t.Use = *uses[t.Name]
			t.UseErr = summarize(t.Use.Unmeasured)
		}
	}
	return all
}

// summarize names the first cause only, since the brokers of a cluster mostly share it.
func summarize(missing []load.Unmeasured) error {
	if len(missing) == 0 {
		return nil
	}
	first := missing[0]
	if client.IsUnauthorized(first.Cause) {
		return errors.New("use is not measured without DESCRIBE_CONFIGS on the topic")
	}
	if len(missing) > 1 {
		return fmt.Errorf("%d brokers are not measured; broker %d: %w", len(missing), first.Broker, first.Cause)
	}
	return errors.New(first.String())
}

func addGroups(all []*Topic, groups []*group.Status, err error) {
	byTopic := map[string][]*group.Status{}
	for _, g := range groups {
		seen := map[string]bool{}
		for p := range g.Positions {
			if !seen[p.Topic] {
				seen[p.Topic] = true
				byTopic[p.Topic] = append(byTopic[p.Topic], g)
			}
		}
	}
	for _, t := range all {
		t.Groups, t.GroupsErr = byTopic[t.Name], err
	}
}

// ListOffsets returns the largest timestamp for this value, from this version on. Older brokers take it for a time.
const (
	maxTimestamp        = -3
	maxTimestampVersion = 7
)

var errNoTimestamp = errors.New("a partition's leader has not reported it")

// readLogs sets NewestRecord and LogErr.
func readLogs(ctx context.Context, c *client.Client, all []*Topic) {
	var led []client.Partition
	for _, t := range all {
		for _, p := range t.Partitions {
			if p.Leader >= 0 {
				led = append(led, p.Name())
			}
		}
	}
	newest := readTimestamps(ctx, c, led)
	for _, t := range all {
		if len(t.Partitions) == 0 {
			t.LogErr = errNoTimestamp
		}
		for _, p := range t.Partitions {
			result, isReported := newest[p.Name()]
			switch at := time.UnixMilli(result.ms); {
			case !isReported || result.err != nil:
				t.LogErr = cmp.Or(t.LogErr, result.err, errNoTimestamp)
			case result.ms >= 0 && at.After(t.NewestRecord):
				t.NewestRecord = at
			}
		}
	}
}

type timestamp struct {
	ms  int64 // negative for an empty log
	err error
}

func readTimestamps(ctx context.Context, c *client.Client, led []client.Partition) map[client.Partition]timestamp {
	if len(led) == 0 {
		return nil
	}
	req := admin.OffsetsRequest(led, maxTimestamp)
	req.TimeoutMillis = c.TimeoutMs()
	results := map[client.Partition]timestamp{}
	for _, shard := range c.SendSharded(ctx, "listOffsets", req) {
		resp, isResponse := shard.Resp.(*kmsg.ListOffsetsResponse)
		if shard.Err != nil || !isResponse || resp.Version < maxTimestampVersion {
			continue // the caller reports these partitions as missing
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				name := client.Partition{Topic: t.Topic, Partition: p.Partition}
				results[name] = timestamp{p.Timestamp, client.Refused(p.ErrorCode, nil)}
			}
		}
	}
	return results
}
