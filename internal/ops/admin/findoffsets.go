package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// FindOffsets sends a request to the leaders of its partitions. It returns the offsets that they have found, and the
// reason for each partition that has failed. Errors name the call.
func FindOffsets(
	ctx context.Context, c *client.Client, call string, req *kmsg.ListOffsetsRequest,
) (found map[client.Partition]int64, failed map[client.Partition]error) {
	found, failed = map[client.Partition]int64{}, map[client.Partition]error{}
	for _, shard := range c.SendSharded(ctx, call, req) {
		if shard.Err != nil {
			for _, t := range shard.Req.(*kmsg.ListOffsetsRequest).Topics {
				for _, p := range t.Partitions {
					failed[client.Partition{Topic: t.Topic, Partition: p.Partition}] = shard.Err
				}
			}
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				at := client.Partition{Topic: t.Topic, Partition: p.Partition}
				if err := client.Refused(p.ErrorCode, nil); err != nil {
					failed[at] = err
					continue
				}
				found[at] = p.Offset
			}
		}
	}
	return found, failed
}
