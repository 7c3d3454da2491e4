package capture

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/query"
)

// markerWait follows the transactions that were open when a cut had read its offsets.
//
// A commit reaches the groups and the partitions at different times. If a point had its offsets but not its marker, a
// restore would abort the output of records that count as processed. Other open transactions do no harm.
type markerWait struct {
	// pending are the partitions that may still get such a marker.
	pending []*partition
	// ends are the partitions' high watermarks just after the offsets were read.
	ends map[*partition]int64
	// delayedAt is when something was last seen that could hold up a partition's markers.
	delayedAt map[*partition]time.Time
	endedAt   time.Time

	// confirmed producers have been listed by their coordinator without a commit under way. The settled ones also
	// include those that the last listing lacked.
	settled, confirmed map[int64]bool
}

func newMarkerWait(parts []*partition) *markerWait {
	w := &markerWait{
		pending: parts, ends: map[*partition]int64{}, delayedAt: map[*partition]time.Time{},
		settled: map[int64]bool{}, confirmed: map[int64]bool{},
	}
	for _, p := range parts {
		w.ends[p] = p.end
	}
	return w
}

// awaitMarkers returns when no partition is pending, or after a timeout.
func (r *run) awaitMarkers(ctx context.Context, w *markerWait, timeout time.Duration) {
	deadline := r.Clock.Now().Add(timeout)
	var delay backoff.Delay[time.Duration]
	for ctx.Err() == nil {
		r.dropStable(ctx, w)
		if len(w.pending) == 0 {
			return
		}
		r.dropExplained(ctx, w)
		w.endedAt = r.Clock.Now()
		if len(w.pending) == 0 || !w.endedAt.Before(deadline) {
			return
		}
		clock.Sleep(ctx, r.Clock, delay.Next(firstDelay, max(firstDelay, timeout/12)))
		if delay.Last() >= r.Timeout/60 { // most markers come sooner than a large cluster's metadata
			r.refresh(ctx)
		}
	}
}

// dropStable ends the wait for the partitions whose last stable offset has reached their end.
func (r *run) dropStable(ctx context.Context, w *markerWait) {
	isUnstable := func(p *partition) bool { return p.stable < min(w.ends[p], p.end) }
	r.retryPartitions(ctx, w.pending, func(parts []*partition) {
		r.listOffsets(ctx, parts, lastStable, func(p *partition, offset int64) { p.stable = offset })
		// A truncation may have put the end out of reach.
		behind := keep(keepSuccessful(parts), isUnstable)
		r.listOffsets(ctx, behind, highWatermark, func(p *partition, end int64) { p.end = min(p.end, end) })
	})
	w.pending = keep(keepActive(w.pending), isUnstable)
}

// dropExplained ends the wait for the partitions whose open transactions are undecided, aborted or hanging.
func (r *run) dropExplained(ctx context.Context, w *markerWait) {
	producers := r.readProducers(ctx, w.pending)
	r.askCoordinators(ctx, w, producers)
	var pending []*partition
	for _, p := range w.pending {
		outlook := w.judge(producers[p.key()], w.ends[p])
		if outlook == noMarkerDue {
			continue
		}
		pending = append(pending, p)
		if outlook == markerDelayed || p.failures > 0 || p.inSync < min(p.topic.minISR, p.topic.Replicas) {
			w.delayedAt[p] = r.Clock.Now()
		}
	}
	w.pending = pending
}

type producerState = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// producerList is what a partition's leader says about its producers. It is empty after an error.
type producerList struct {
	states []producerState
	// unsupported is set before Kafka 3.0, which cannot list transactions.
	unsupported bool
}

func (r *run) readProducers(ctx context.Context, parts []*partition) map[partitionKey]producerList {
	var mu sync.Mutex
	producers := map[partitionKey]producerList{}
	r.askLeaders(parts, func(leader int32, led []*partition) {
		res, err := r.describeProducers(ctx, leader, led)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			for _, p := range led {
				producers[p.key()] = producerList{unsupported: errors.Is(err, kerr.UnsupportedVersion)}
			}
			return
		}
		for _, t := range res.Topics {
			for _, q := range t.Partitions {
				producers[partitionKey{t.Topic, q.Partition}] = producerList{states: q.ActiveProducers}
			}
		}
	})
	return producers
}

func (r *run) describeProducers(ctx context.Context, leader int32, parts []*partition,
) (*kmsg.DescribeProducersResponse, error) {
	version, err := r.Client.MaxVersion(ctx, leader, kmsg.ListTransactions)
	if err != nil {
		return nil, err
	}
	if version < 0 {
		return nil, kerr.UnsupportedVersion
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, some := range splitByTopic(parts) {
		t := kmsg.DescribeProducersRequestTopic{Topic: some[0].topic.Name, Partitions: listIndexes(some)}
		req.Topics = append(req.Topics, t)
	}
	return query.Call[*kmsg.DescribeProducersResponse](ctx, r.connect(leader), req)
}

// askCoordinators adds nothing unless all brokers respond, because a deposed coordinator may be the one that does.
func (r *run) askCoordinators(ctx context.Context, w *markerWait, producers map[partitionKey]producerList) {
	var ids []int64
	for _, list := range producers {
		for _, producer := range list.states {
			ids = append(ids, producer.ProducerID)
			w.settled[producer.ProducerID] = w.confirmed[producer.ProducerID]
		}
	}
	if len(ids) == 0 {
		return
	}
	slices.Sort(ids)
	req := kmsg.NewPtrListTransactionsRequest()
	req.ProducerIDFilters = slices.Compact(ids)
	responses, errs := callEach[*kmsg.ListTransactionsResponse](ctx, r, r.Client.Brokers(), req)
	committing := map[int64]bool{}
	for i, res := range responses {
		if errs[i] != nil || res.ErrorCode != 0 {
			return
		}
		for _, row := range res.TransactionStates {
			committing[row.ProducerID] = committing[row.ProducerID] || row.TransactionState == "PrepareCommit"
		}
	}
	for _, id := range req.ProducerIDFilters {
		isCommitting, isListed := committing[id]
		if !isCommitting {
			w.settled[id] = true
			w.confirmed[id] = w.confirmed[id] || isListed
		}
	}
}

// outlook says whether a partition has yet to get the marker of a commit.
type outlook int

const (
	noMarkerDue outlook = iota
	markerDelayed
	markerUnknown // the transactional id is hidden or has expired, or the cluster cannot list it
)

// judge explains a last stable offset that is below end. The producers without an open transaction count too, because
// a leader calls a transaction closed before its marker is replicated.
func (w *markerWait) judge(producers producerList, end int64) outlook {
	if producers.unsupported {
		return markerUnknown
	}
	open, confirmed := 0, 0
	for _, producer := range producers.states {
		if !w.settled[producer.ProducerID] {
			return markerDelayed
		}
		if producer.CurrentTxnStartOffset < 0 || producer.CurrentTxnStartOffset >= end {
			continue
		}
		open++
		if w.confirmed[producer.ProducerID] {
			confirmed++
		}
	}
	switch open {
	case 0:
		return markerDelayed
	case confirmed:
		return noMarkerDue
	default:
		return markerUnknown
	}
}

// reportMarkers names the pending partitions. A healthy cluster writes a marker within moments, so a transaction
// that has stayed open without an obstacle is no fault.
func (r *run) reportMarkers(w *markerWait, faults *remarks) {
	healthySince := w.endedAt.Add(-r.Timeout / 2)
	for _, p := range keepActive(w.pending) {
		if w.delayedAt[p].After(healthySince) || r.txnCoordinatorMovedAt.After(healthySince) {
			p.topic.addFault(faults, "A transaction that may be committed has no marker yet", p.String())
			continue
		}
		r.omissions.add("Transactions that stayed open, and that no coordinator shows to this client, "+
			"are taken as uncommitted", p.String())
	}
}
