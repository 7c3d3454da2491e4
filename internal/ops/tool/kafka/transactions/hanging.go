package transactions

import (
	"context"
	"slices"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
	"weir/internal/ops/cli"
)

// findHanging looks for transactions of which a partition has no end, and their coordinator nothing to end. They hold back
// everybody who reads committed records.
func findHanging(ctx context.Context, e *cli.Env, c *client.Client, p *cli.Parsed) error {
	broker := int32(-1)
	if p.Has("broker-id") {
		broker = p.Number("broker-id")
	}
	ps, err := hosted(ctx, c, p, broker)
	if err != nil {
		return err
	}
	limit := txn.DefaultMaxTimeout
	if p.Has("max-transaction-timeout") {
		limit = time.Duration(p.Number("max-transaction-timeout")) * time.Minute
	}
	old, err := txn.FindHanging(ctx, c, broker, ps, limit)
	if err != nil {
		return err
	}
	now := time.Now()
	t := cli.Table{Columns: []string{"topic", "partition", "producerId", "producerEpoch", "coordinatorEpoch", "startOffset", "lastTimestamp", "durationMinutes"}}
	for _, o := range old {
		t.Add(o.Topic, o.Partition.Partition, o.ProducerID, o.ProducerEpoch, o.CoordinatorEpoch, o.CurrentTxnStartOffset, o.LastTimestamp,
			int64(now.Sub(time.UnixMilli(o.LastTimestamp)).Minutes()))
	}
	if err := e.ShowOrTabulate(p.Output, []string{"Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)"}, t); err != nil {
		return err
	}
	if len(old) > 0 {
		e.Hint("to end one: %s --bootstrap-server %s abort --topic %s --partition %d --start-offset %d",
			e.Name, p.Value("bootstrap-server"), old[0].Topic, old[0].Partition.Partition, old[0].CurrentTxnStartOffset)
	}
	return nil
}

// hosted are the partitions to look at: of one topic or of all, those that a broker (-1: any) has.
func hosted(ctx context.Context, c *client.Client, p *cli.Parsed, broker int32) ([]client.Partition, error) {
	var topics []string
	if p.Has("topic") {
		topics = []string{p.Value("topic")}
	}
	resp, err := c.Metadata(ctx, "describeTopics", topics...)
	if err != nil {
		return nil, err
	}
	var out []client.Partition
	for _, t := range resp.Topics {
		if err := client.Refused(t.ErrorCode, nil); err != nil {
			return nil, err
		}
		for _, one := range t.Partitions {
			if (broker < 0 || slices.Contains(one.Replicas, broker)) && (!p.Has("partition") || one.Partition == p.Number("partition")) {
				out = append(out, client.Partition{Topic: *t.Topic, Partition: one.Partition})
			}
		}
	}
	return out, nil
}
