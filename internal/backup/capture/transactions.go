package capture

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var errUnsettled = errors.New("a transaction has no marker")

// awaitMarkers waits until each transaction that began below a partition's end has its marker there, or is known to
// have been undecided when the offsets were read. It returns the partitions for which that took too long.
//
// A commit reaches the groups and the partitions at different times. If a point had its offsets but not its marker, a
// restore would abort the output of records that count as processed.
func (r *run) awaitMarkers(ctx context.Context, parts []*partition) []*partition {
	proof := evidence{ongoing: map[int64]bool{}, settled: map[int64]bool{}}
	err := r.retry(ctx, func() error {
		parts = r.keepUnstable(ctx, parts)
		if len(parts) == 0 {
			return nil
		}
		producers := r.readProducers(ctx, parts)
		r.askCoordinators(ctx, &proof, producers)
		parts = keep(parts, func(p *partition) bool { return !proof.clears(producers[p.key()], p.end) })
		if len(parts) > 0 {
			return errUnsettled
		}
		return nil
	})
	if err == nil {
		return nil
	}
	return parts
}

// keepUnstable returns the partitions whose last stable offset is below their end.
func (r *run) keepUnstable(ctx context.Context, parts []*partition) []*partition {
	r.retryPartitions(ctx, parts, func(parts []*partition) {
		r.listOffsets(ctx, parts, lastStable, func(p *partition, offset int64) { p.stable = offset })
		// A truncation may have put the end out of reach.
		behind := keep(parts, func(p *partition) bool { return p.err == nil && p.stable < p.end })
		r.listOffsets(ctx, behind, highWatermark, func(p *partition, end int64) { p.end = min(p.end, end) })
	})
	return keep(keepActive(parts), func(p *partition) bool { return p.stable < p.end })
}

type producerState = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// readProducers leaves out the partitions whose leader does not tell, so that the caller keeps waiting for them.
func (r *run) readProducers(ctx context.Context, parts []*partition) map[partitionKey][]producerState {
	var mu sync.Mutex
	producers := map[partitionKey][]producerState{}
	r.askLeaders(parts, func(leader int32, led []*partition) {
		req := kmsg.NewPtrDescribeProducersRequest()
		for _, some := range splitByTopic(led) {
			t := kmsg.DescribeProducersRequestTopic{Topic: some[0].topic.Name, Partitions: listIndexes(some)}
			req.Topics = append(req.Topics, t)
		}
		res, err := call[*kmsg.DescribeProducersResponse](ctx, r, leader, req)
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, t := range res.Topics {
			for _, q := range t.Partitions {
				producers[partitionKey{t.Topic, q.Partition}] = q.ActiveProducers
			}
		}
	})
	return producers
}

// evidence is what the coordinators have said about producers since the offsets were read.
type evidence struct {
	// ongoing producers had an undecided transaction, so all their earlier ones had their markers.
	ongoing map[int64]bool
	// settled producers had no commit under way.
	settled map[int64]bool
}

// askCoordinators adds nothing unless all brokers respond, because a deposed coordinator may be the one that does.
func (r *run) askCoordinators(ctx context.Context, e *evidence, producers map[partitionKey][]producerState) {
	const ongoing, committing = "Ongoing", "PrepareCommit"
	req := kmsg.NewPtrListTransactionsRequest()
	req.StateFilters = []string{ongoing, committing}
	responses, errs := callEach[*kmsg.ListTransactionsResponse](ctx, r, r.Client.Brokers(), req)
	states := map[int64]string{}
	for i, res := range responses {
		if errs[i] != nil || res.ErrorCode != 0 {
			return
		}
		for _, row := range res.TransactionStates {
			if states[row.ProducerID] != committing {
				states[row.ProducerID] = row.TransactionState
			}
		}
	}
	for _, some := range producers {
		for _, producer := range some {
			id := producer.ProducerID
			e.ongoing[id] = e.ongoing[id] || states[id] == ongoing
			e.settled[id] = e.settled[id] || states[id] != committing
		}
	}
}

// clears reports whether only undecided transactions keep a partition's last stable offset below end. The other
// producers count too, because a leader calls a transaction closed before its marker is replicated.
func (e *evidence) clears(producers []producerState, end int64) bool {
	explained := false
	for _, producer := range producers {
		isOpen := producer.CurrentTxnStartOffset >= 0 && producer.CurrentTxnStartOffset < end
		if !e.settled[producer.ProducerID] || (isOpen && !e.ongoing[producer.ProducerID]) {
			return false
		}
		explained = explained || isOpen
	}
	return explained
}
