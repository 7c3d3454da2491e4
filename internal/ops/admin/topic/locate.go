package topic

import (
	"context"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/reader"
)

// Locate finds a position in partitions. It retries briefly, because the leaders of a new topic refuse requests until
// they have opened their logs. After a failover it updates partitions.
func Locate(
	ctx context.Context, c *client.Client, t admin.Topic, partitions []admin.Partition, at reader.Position,
) []reader.Extent {
	return locate(ctx, c, []admin.Topic{t}, partitions, at)
}

// ReadExtents is Locate for the start and the end of all partitions of several topics.
func ReadExtents(ctx context.Context, c *client.Client, topics []admin.Topic) [][]reader.Extent {
	var partitions []admin.Partition
	for _, t := range topics {
		partitions = append(partitions, t.Partitions...)
	}
	rest := locate(ctx, c, topics, partitions, reader.Position{})
	extents := make([][]reader.Extent, len(topics))
	for i, t := range topics {
		count := copy(t.Partitions, partitions)
		extents[i], rest, partitions = rest[:count], rest[count:], partitions[count:]
	}
	return extents
}

// reloadLeaders updates partitions, unless their topic cannot be described or has been created again.
func reloadLeaders(ctx context.Context, c *client.Client, topics []admin.Topic, partitions []admin.Partition) {
	described, _ := admin.DescribeTopics(ctx, c, admin.TopicNames(topics)...) // the lookup reports its own failure
	current := map[string][]admin.Partition{}
	for i, now := range described {
		if now.Err == nil && now.ID == topics[i].ID {
			current[now.Name] = now.Partitions
		}
	}
	for i, p := range partitions {
		if now := current[p.Topic]; int(p.ID) < len(now) {
			partitions[i] = now[p.ID]
		}
	}
}

func locate(
	ctx context.Context, c *client.Client, topics []admin.Topic, partitions []admin.Partition, at reader.Position,
) (extents []reader.Extent) {
	rd := reader.Reader{Client: c}
	var failed []client.Partition
	read := func() bool {
		extents, failed = rd.Locate(ctx, partitions, at), nil
		for i, e := range extents {
			if e.Err != nil && partitions[i].Leader >= 0 {
				failed = append(failed, partitions[i].Name())
			}
		}
		if failed != nil {
			reloadLeaders(ctx, c, topics, partitions)
		}
		return failed == nil
	}
	admin.Await(ctx, read)
	if failed == nil {
		return extents
	}
	if _, err := group.Known(ctx, c, failed, group.Latest); err != nil { // this request follows the leaders
		return extents
	}
	admin.Await(ctx, read)
	return extents
}
