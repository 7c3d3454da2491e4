package group

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Shared is a share group as its coordinator describes it.
type Shared = kmsg.ShareGroupDescribeResponseGroup

// ShareOffset is a share group's start offset and lag in one partition.
type ShareOffset = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition

// DescribeShared describes groups in the given order. The first one that cannot be described is the error.
func DescribeShared(ctx context.Context, c *client.Client, ids []string) ([]Shared, error) {
	req := kmsg.NewPtrShareGroupDescribeRequest()
	req.GroupIDs = ids
	resp, err := client.Send[*kmsg.ShareGroupDescribeResponse](ctx, c, "describeShareGroups", req)
	if err != nil {
		return nil, err
	}
	found := map[string]Shared{}
	for _, g := range resp.Groups {
		found[g.GroupID] = g
	}
	var out []Shared
	for _, id := range ids {
		if err := client.Refused(found[id].ErrorCode, found[id].ErrorMessage); err != nil {
			return nil, err
		}
		out = append(out, found[id])
	}
	return out, nil
}

// ShareOffsets returns from where a share group reads partitions.
func ShareOffsets(ctx context.Context, c *client.Client, id string) (map[client.Partition]ShareOffset, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	one := kmsg.NewDescribeShareGroupOffsetsRequestGroup()
	one.GroupID = id // without topics: all
	req.Groups = append(req.Groups, one)
	resp, err := client.Send[*kmsg.DescribeShareGroupOffsetsResponse](ctx, c, "listShareGroupOffsets", req)
	if err != nil {
		return nil, err
	}
	out := map[client.Partition]ShareOffset{}
	for _, g := range resp.Groups {
		if err := client.Refused(g.ErrorCode, g.ErrorMessage); err != nil {
			return nil, err
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if err := client.Refused(p.ErrorCode, p.ErrorMessage); err != nil {
					return nil, fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
				}
				out[client.Partition{Topic: t.Topic, Partition: p.Partition}] = p
			}
		}
	}
	return out, nil
}

// StoreShared sets the start offsets of a share group that has no members.
func StoreShared(ctx context.Context, c *client.Client, id string, offsets Offsets) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = id
	for _, t := range client.ByTopic(Sorted(offsets)) {
		topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.Name}
		for _, n := range t.Partitions {
			start := offsets[client.Partition{Topic: t.Name, Partition: n}]
			topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: n, StartOffset: start})
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := client.Send[*kmsg.AlterShareGroupOffsetsResponse](ctx, c, "alterShareGroupOffsets", req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := client.Refused(p.ErrorCode, p.ErrorMessage); err != nil {
				return fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
			}
		}
	}
	return nil
}

// SharedPartitions returns what a member of a share group is assigned.
func SharedPartitions(m kmsg.ShareGroupDescribeResponseGroupMember) []client.Partition {
	var out []client.Partition
	for _, t := range m.Assignment.TopicPartitions {
		for _, n := range t.Partitions {
			out = append(out, client.Partition{Topic: t.Topic, Partition: n})
		}
	}
	return out
}
