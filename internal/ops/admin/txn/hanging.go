package txn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
)

// DefaultMaxTimeout is the default of transaction.max.timeout.ms.
const DefaultMaxTimeout = 15 * time.Minute

// Hanging is a transaction that is open on a partition for longer than any may be.
type Hanging struct {
	client.Partition
	Producer
}

// FindHanging asks a broker (-1: the leaders) for transactions that have been idle for longer than limit, and returns those that
// no coordinator will end. Coordinators are asked last, so they know of every live transaction that was seen.
// If some partitions have moved, it returns what it has found in the others along with the error.
func FindHanging(ctx context.Context, c *client.Client, broker int32, ps []client.Partition, limit time.Duration) ([]Hanging, error) {
	found, incomplete := OpenProducers(ctx, c, broker, ps)
	if found == nil {
		return nil, incomplete
	}
	now := time.Now()
	var old []Hanging
	var ids []int64
	for at, active := range found {
		for _, one := range active {
			if now.Sub(time.UnixMilli(one.LastTimestamp)) > limit {
				old, ids = append(old, Hanging{at, one}), append(ids, one.ProducerID)
			}
		}
	}
	known, err := coordinated(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	old = slices.DeleteFunc(old, func(o Hanging) bool { return slices.Contains(known[o.ProducerID], o.Partition) })
	if old, err = withoutMirrors(ctx, c, old); err != nil {
		return nil, err
	}
	slices.SortFunc(old, func(a, b Hanging) int {
		return cmp.Or(a.Compare(b.Partition), cmp.Compare(a.CurrentTxnStartOffset, b.CurrentTxnStartOffset))
	})
	old, err = keepOpen(ctx, c, broker, old)
	return old, cmp.Or(err, incomplete)
}

// keepOpen leaves out the transactions that ended before their coordinator was asked. A healthy transaction looks idle
// if its records carry the times of old events.
func keepOpen(ctx context.Context, c *client.Client, broker int32, found []Hanging) ([]Hanging, error) {
	var ps []client.Partition
	for _, h := range found {
		ps = append(ps, h.Partition)
	}
	now, err := OpenProducers(ctx, c, broker, slices.Compact(ps))
	return slices.DeleteFunc(found, func(h Hanging) bool {
		return !slices.ContainsFunc(now[h.Partition], func(p Producer) bool {
			return p.ProducerID == h.ProducerID && p.CurrentTxnStartOffset == h.CurrentTxnStartOffset
		})
	}), err
}

// withoutMirrors leaves out the transactions of mirror topics, which only their source or a failover ends. A client that may not
// read a topic's configs keeps them; brokers refuse to abort them.
func withoutMirrors(ctx context.Context, c *client.Client, found []Hanging) ([]Hanging, error) {
	var topics []string
	for _, h := range found {
		topics = append(topics, h.Topic)
	}
	slices.Sort(topics)
	mirrors, err := admin.ReadMirrors(ctx, c, slices.Compact(topics)...)
	return slices.DeleteFunc(found, func(h Hanging) bool { return mirrors[h.Topic] != nil }), err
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
	found, err := List(ctx, c, req)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, l := range found {
		ids = append(ids, l.TransactionalID)
	}
	states, err := Describe(ctx, c, ids)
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
