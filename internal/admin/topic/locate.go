package topic

import (
	"context"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/admin/reader"
)

// Locate finds a position in partitions. It retries briefly, because the leaders of a new topic refuse requests until
// they have opened their logs. After a failover it updates partitions.
func Locate(
	ctx context.Context, c *client.Client, t admin.Topic, partitions []admin.Partition, at reader.Position,
) (extents []reader.Extent) {
	rd := reader.Reader{Client: c, Topic: t}
	var failed []client.Partition
	read := func() bool {
		extents, failed = rd.Locate(ctx, partitions, at), nil
		for i, e := range extents {
			if e.Err != nil && partitions[i].Leader >= 0 {
				failed = append(failed, partitions[i].Name())
			}
		}
		if failed == nil {
			return true
		}
		now, err := admin.ReloadTopic(ctx, c, t)
		for i, p := range partitions {
			if err == nil && int(p.ID) < len(now.Partitions) {
				partitions[i] = now.Partitions[p.ID]
			}
		}
		return false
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
