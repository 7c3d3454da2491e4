package transactions

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// DefaultMaxTimeout is the default of transaction.max.timeout.ms.
const DefaultMaxTimeout = 15 * time.Minute

// Hanging is a transaction that is open on a partition for longer than any may be.
type Hanging struct {
	client.Partition
	producer
}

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
	limit := DefaultMaxTimeout
	if p.Has("max-transaction-timeout") {
		limit = time.Duration(p.Number("max-transaction-timeout")) * time.Minute
	}
	old, err := FindHanging(ctx, c, broker, ps, limit)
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

// FindHanging asks a broker (-1: the leaders) for transactions that have been idle for longer than limit, and returns those that
// no coordinator will end. Coordinators are asked last, so they know of every live transaction that was seen.
func FindHanging(ctx context.Context, c *client.Client, broker int32, ps []client.Partition, limit time.Duration) ([]Hanging, error) {
	found, err := producers(ctx, c, broker, ps)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	var old []Hanging
	var ids []int64
	for at, active := range found {
		for _, one := range active {
			if one.CurrentTxnStartOffset >= 0 && now.Sub(time.UnixMilli(one.LastTimestamp)) > limit {
				old, ids = append(old, Hanging{at, one}), append(ids, one.ProducerID)
			}
		}
	}
	known, err := coordinated(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	old = slices.DeleteFunc(old, func(o Hanging) bool { return slices.Contains(known[o.ProducerID], o.Partition) })
	slices.SortFunc(old, func(a, b Hanging) int {
		return cmp.Or(a.Compare(b.Partition), cmp.Compare(a.CurrentTxnStartOffset, b.CurrentTxnStartOffset))
	})
	return old, nil
}

// hosted are the partitions to look at: of one topic or of all, those that a broker (-1: any) has.
func hosted(ctx context.Context, c *client.Client, p *cli.Parsed, broker int32) ([]client.Partition, error) {
	req := kmsg.NewPtrMetadataRequest()
	if p.Has("topic") {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(p.Value("topic"))
		req.Topics = append(req.Topics, t)
	}
	resp, err := client.Ask[*kmsg.MetadataResponse](ctx, c, "describeTopics", req)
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

// coordinated are the partitions that coordinators will end transactions of producers on.
func coordinated(ctx context.Context, c *client.Client, producers []int64) (map[int64][]client.Partition, error) {
	out := map[int64][]client.Partition{}
	if len(producers) == 0 {
		return out, nil
	}
	req := kmsg.NewPtrListTransactionsRequest()
	req.DurationFilterMillis = -1
	req.ProducerIDFilters = producers
	found, err := all(ctx, c, req)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, l := range found {
		ids = append(ids, l.TransactionalID)
	}
	states, err := state(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	for _, s := range states {
		for _, t := range s.Topics {
			for _, n := range t.Partitions {
				out[s.ProducerID] = append(out[s.ProducerID], client.Partition{Topic: t.Topic, Partition: n})
			}
		}
	}
	return out, nil
}
