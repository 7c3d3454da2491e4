package txn

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin/client"
)

// Producer is what a partition remembers of a producer.
type Producer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// Producers asks the leaders of partitions, or one broker (-1: the leaders), which producers they remember.
// If some partitions have moved, it returns the others along with the error.
func Producers(ctx context.Context, c *client.Client, broker int32, ps []client.Partition) (map[client.Partition][]Producer, error) {
	out := map[client.Partition][]Producer{}
	if len(ps) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, t := range client.ByTopic(ps) {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: t.Name, Partitions: t.Partitions})
	}
	if broker < 0 {
		broker = client.Routed
	}
	resp, err := client.SendTo[*kmsg.DescribeProducersResponse](ctx, c, "describeProducers", broker, req)
	if err != nil {
		return nil, err
	}
	var moved error
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			at := client.Partition{Topic: t.Topic, Partition: p.Partition}
			switch err := client.Refused(p.ErrorCode, p.ErrorMessage); {
			case err == nil:
				out[at] = p.ActiveProducers
			case client.HasMoved(err):
				moved = cmp.Or(moved, fmt.Errorf("%s: %w", at, err))
			default:
				return nil, fmt.Errorf("%s: %w", at, err)
			}
		}
	}
	return out, moved
}
