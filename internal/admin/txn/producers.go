package transactions

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// producer is what a partition remembers of a producer.
type producer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// producers asks the leaders of partitions, or one broker (-1: the leaders), which producers they remember.
func producers(ctx context.Context, c *client.Client, broker int32, ps []client.Partition) (map[client.Partition][]producer, error) {
	out := map[client.Partition][]producer{}
	if len(ps) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	at := map[string]int{}
	for _, p := range ps {
		i, ok := at[p.Topic]
		if !ok {
			i = len(req.Topics)
			at[p.Topic] = i
			t := kmsg.NewDescribeProducersRequestTopic()
			t.Topic = p.Topic
			req.Topics = append(req.Topics, t)
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, p.Partition)
	}
	var resp *kmsg.DescribeProducersResponse
	var err error
	if broker >= 0 {
		resp, err = client.AskNode[*kmsg.DescribeProducersResponse](ctx, c, "describeProducers", broker, req)
	} else {
		resp, err = client.Ask[*kmsg.DescribeProducersResponse](ctx, c, "describeProducers", req)
	}
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := client.Refused(p.ErrorCode, p.ErrorMessage); err != nil {
				return nil, fmt.Errorf("%s-%d: %w", t.Topic, p.Partition, err)
			}
			out[client.Partition{Topic: t.Topic, Partition: p.Partition}] = p.ActiveProducers
		}
	}
	return out, nil
}

func describeProducers(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	at := client.Partition{Topic: p.Value("topic"), Partition: p.Number("partition")}
	broker := int32(-1)
	if p.Has("broker-id") {
		broker = p.Number("broker-id")
	}
	found, err := producers(ctx, c, broker, []client.Partition{at})
	if err != nil {
		who := "leader"
		if broker >= 0 {
			who = fmt.Sprintf("broker %d", broker)
		}
		return failed(fmt.Sprintf("Failed to describe producers for partition %s on %s", at, who), err)
	}
	t := cli.Table{Columns: []string{"producerId", "producerEpoch", "latestCoordinatorEpoch", "lastSequence", "lastTimestamp", "currentTransactionStartOffset"}}
	for _, one := range found[at] {
		var start any
		if one.CurrentTxnStartOffset >= 0 {
			start = one.CurrentTxnStartOffset
		}
		t.Add(one.ProducerID, one.ProducerEpoch, one.CoordinatorEpoch, one.LastSequence, one.LastTimestamp, start)
	}
	return e.ShowOrTabulate(p.Output, []string{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"}, t)
}
