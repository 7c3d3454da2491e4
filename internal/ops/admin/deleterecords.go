package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// DeletionPolicy explains a POLICY_VIOLATION, for which the response has no message.
const DeletionPolicy = "records can be deleted only if the topic's cleanup.policy includes delete, " +
	"and it is not a mirror or protected (see weir topic unprotect)"

// Deletion is the result of DeleteRecords for one partition.
type Deletion struct {
	client.Partition
	Start int64 // the log start offset afterwards
	Err   error
}

// DeleteRecords deletes the records of partitions before an offset, or before the high watermark for -1. The results are sorted.
func DeleteRecords(ctx context.Context, c *client.Client, before map[client.Partition]int64) []Deletion {
	before, out := resolveEnds(ctx, c, before)
	if len(before) > 0 {
		out = append(out, sendDeletion(ctx, c, before)...)
	}
	slices.SortFunc(out, func(a, b Deletion) int { return a.Compare(b.Partition) })
	return out
}

// resolveEnds replaces -1 by the high watermark, or else a retry would also delete what was written since the first
// attempt. It leaves out the partitions for which that fails.
func resolveEnds(
	ctx context.Context, c *client.Client, before map[client.Partition]int64,
) (resolved map[client.Partition]int64, failed []Deletion) {
	resolved = maps.Clone(before)
	var open []client.Partition
	for p, offset := range before {
		if offset == int64(HighWatermark) {
			open = append(open, p)
		}
	}
	if len(open) == 0 {
		return resolved, nil
	}
	ends, failures := FindOffsets(ctx, c, "deleteRecords", OffsetsRequest(open, int64(HighWatermark)))
	for _, p := range open {
		end, isFound := ends[p]
		if isFound {
			resolved[p] = end
			continue
		}
		delete(resolved, p)
		failed = append(failed, Deletion{Partition: p, Err: cmp.Or(failures[p], errNoResult)})
	}
	return resolved, failed
}

func sendDeletion(ctx context.Context, c *client.Client, before map[client.Partition]int64) []Deletion {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis = c.TimeoutMs()
	for _, p := range slices.SortedFunc(maps.Keys(before), client.Partition.Compare) {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.DeleteRecordsRequestTopic{Topic: p.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: p.Partition, Offset: before[p]})
	}
	var out []Deletion
	add := func(topic string, partition int32, start int64, err error) {
		out = append(out, Deletion{client.Partition{Topic: topic, Partition: partition}, start, err})
	}
	for _, shard := range c.SendSharded(ctx, "deleteRecords", req) {
		if shard.Err != nil {
			for _, t := range shard.Req.(*kmsg.DeleteRecordsRequest).Topics {
				for _, p := range t.Partitions {
					add(t.Topic, p.Partition, 0, shard.Err)
				}
			}
			continue
		}
		for _, t := range shard.Resp.(*kmsg.DeleteRecordsResponse).Topics {
			for _, p := range t.Partitions {
				add(t.Topic, p.Partition, p.LowWatermark, client.Refused(p.ErrorCode, nil))
			}
		}
	}
	return out
}
