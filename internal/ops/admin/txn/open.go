package txn

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/storage/producer"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// The bounds of one DescribeProducers request. The number of producers can only be estimated from the last response.
const (
	maxPartitionsAtOnce = 64
	producersAtOnce     = 100_000
)

// OpenProducers returns the producers that have an open transaction, from the leaders or from one broker (-1: the
// leaders). It avoids listing the other producers, of which there may be millions.
// If some partitions have moved, it returns the others along with the error.
func OpenProducers(
	ctx context.Context, c *client.Client, broker int32, ps []client.Partition,
) (map[client.Partition][]Producer, error) {
	open := map[client.Partition][]Producer{}
	if len(ps) == 0 {
		return open, nil
	}
	byBroker := map[int32][]client.Partition{broker: ps}
	if broker < 0 {
		var err error
		if byBroker, err = splitByLeader(ctx, c, ps); err != nil {
			return nil, err
		}
	}
	var moved error
	for _, id := range slices.Sorted(maps.Keys(byBroker)) {
		rest := byBroker[id]
		if id >= 0 {
			rest = addReported(ctx, c, id, rest, open)
			rest = dropStable(ctx, c, id, rest)
		}
		if broker < 0 {
			id = broker // the request follows leaders that move
		}
		err := addDescribed(ctx, c, id, rest, open)
		if err != nil && !client.HasMoved(err) {
			return nil, err
		}
		moved = cmp.Or(moved, err)
	}
	return open, moved
}

// splitByLeader returns the partitions of each leader, and under -1 those whose leader is unknown.
func splitByLeader(ctx context.Context, c *client.Client, ps []client.Partition) (map[int32][]client.Partition, error) {
	resp, err := c.Metadata(ctx, "describeProducers", listTopics(ps)...)
	if err != nil {
		return nil, err
	}
	leaderOf := map[client.Partition]int32{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			leaderOf[client.Partition{Topic: *t.Topic, Partition: p.Partition}] = p.Leader
		}
	}
	led := map[int32][]client.Partition{}
	for _, p := range ps {
		leader, exists := leaderOf[p]
		if !exists {
			leader = -1
		}
		led[leader] = append(led[leader], p)
	}
	return led, nil
}

func listTopics(ps []client.Partition) (names []string) {
	for _, t := range client.ByTopic(ps) {
		names = append(names, t.Name)
	}
	return names
}

// ReadReports returns what a broker reports about the producers of topics. Apache Kafka reports nothing.
// With an error it still returns the reports of the other topics.
func ReadReports(
	ctx context.Context, c *client.Client, broker int32, topics []string,
) (map[string]*producer.Report, error) {
	configs, failure := c.TopicConfigs(ctx, broker, topics, producer.ReportKey.Name())
	reports := map[string]*producer.Report{}
	for topic, values := range configs {
		var report *producer.Report
		if err := producer.ReportKey.Read(values, &report); err != nil {
			failure = cmp.Or(failure, fmt.Errorf("topic %s: %w", topic, err))
		} else if report != nil {
			reports[topic] = report
		}
	}
	return reports, failure
}

// addReported adds what the broker's reports tell, and returns the partitions that they do not cover.
func addReported(
	ctx context.Context, c *client.Client, broker int32, ps []client.Partition, open map[client.Partition][]Producer,
) (rest []client.Partition) {
	reports, _ := ReadReports(ctx, c, broker, listTopics(ps)) // what has failed is asked for with other requests
	for _, p := range ps {
		report := cmp.Or(reports[p.Topic], new(producer.Report))
		if _, isKnown := slices.BinarySearch(report.Known, p.Partition); !isKnown {
			rest = append(rest, p)
			continue
		}
		for _, t := range report.Open[p.Partition] {
			open[p] = append(open[p], Producer{
				ProducerID: t.ProducerID, ProducerEpoch: int32(t.Epoch), LastSequence: t.LastSequence,
				LastTimestamp: t.LastTimestampMs, CoordinatorEpoch: t.CoordinatorEpoch,
				CurrentTxnStartOffset: t.StartOffset,
			})
		}
	}
	return rest
}

// dropStable leaves out the partitions whose offsets prove that no transaction is open below the high watermark.
// The last stable offset is never below the log's start, so it proves nothing once all records are deleted.
func dropStable(ctx context.Context, c *client.Client, broker int32, ps []client.Partition) []client.Partition {
	if len(ps) == 0 {
		return nil
	}
	const readUncommitted, readCommitted = 0, 1
	// The end comes first, so that a busy partition's last stable offset can reach it.
	ends := readOffsets(ctx, c, broker, ps, admin.HighWatermark, readUncommitted)
	if len(ends) == 0 {
		return ps
	}
	stable := readOffsets(ctx, c, broker, ps, admin.HighWatermark, readCommitted)
	starts := readOffsets(ctx, c, broker, ps, admin.LogStart, readUncommitted)
	return slices.DeleteFunc(slices.Clone(ps), func(p client.Partition) bool {
		end, hasEnd := ends[p]
		lastStable, hasStable := stable[p]
		start, hasStart := starts[p]
		return hasEnd && hasStable && hasStart && lastStable >= end && (lastStable > start || end == 0)
	})
}

// readOffsets leaves out the partitions that fail, as those of a follower do. They are then asked for their producers.
func readOffsets(
	ctx context.Context, c *client.Client, broker int32, ps []client.Partition, q admin.Query, isolation int8,
) map[client.Partition]int64 {
	req := admin.OffsetsRequest(ps, int64(q))
	req.IsolationLevel, req.TimeoutMillis = isolation, c.TimeoutMs()
	resp, err := client.SendTo[*kmsg.ListOffsetsResponse](ctx, c, "listOffsets", broker, req)
	if err != nil {
		return nil
	}
	offsets := map[client.Partition]int64{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Offset >= 0 {
				offsets[client.Partition{Topic: t.Topic, Partition: p.Partition}] = p.Offset
			}
		}
	}
	return offsets
}

// addDescribed lists the producers of a few partitions at a time, and of more while the responses are small.
func addDescribed(
	ctx context.Context, c *client.Client, broker int32, ps []client.Partition, open map[client.Partition][]Producer,
) (moved error) {
	for n := 1; len(ps) > 0; {
		n = min(n, len(ps))
		found, err := Producers(ctx, c, broker, ps[:n])
		if found == nil {
			return err
		}
		moved = cmp.Or(moved, err)
		largest := 1
		for p, all := range found {
			largest = max(largest, len(all))
			for _, one := range all {
				if one.CurrentTxnStartOffset >= 0 {
					open[p] = append(open[p], one)
				}
			}
		}
		ps = ps[n:]
		n = max(min(2*n, maxPartitionsAtOnce, producersAtOnce/largest), 1)
	}
	return moved
}
