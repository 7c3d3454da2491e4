package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/txn"
)

// transactions finds those that hang, as kafka-transactions find-hanging does.
func (r *reader) transactions(ctx context.Context) error {
	led := map[int32][]client.Partition{}
	var down []Partition
	r.EachPartition(func(t Topic, p Partition) {
		led[p.Leader] = append(led[p.Leader], client.Partition{Topic: p.Topic, Partition: p.ID})
		if t.Name == "__transaction_state" && !r.Alive(p.Leader) {
			down = append(down, p)
		}
	})
	if len(down) > 0 {
		r.skip("transactions", errors.New("a coordinator is down, and its transactions cannot be told from hanging ones"), r.missingReplicas(down)...)
		return nil
	}
	for _, id := range r.Living() {
		found, err := txn.FindHanging(ctx, r.Client, id, led[id], txn.DefaultMaxTimeout)
		if err != nil && !client.HasMoved(err) {
			r.skip(fmt.Sprintf("transactions on broker %d", id), err)
		}
		for _, h := range found {
			r.Hanging = append(r.Hanging, Hanging{
				Partition: Partition{Topic: h.Topic, ID: h.Partition.Partition}, ProducerID: h.ProducerID, Start: h.CurrentTxnStartOffset, Since: stamp(h.LastTimestamp),
			})
		}
	}
	return nil
}

// openTransactions comes after the groups, so that it knows the transactions that they were seen to wait for.
func (r *reader) openTransactions(ctx context.Context) (err error) {
	t := r.latest().Topic("__transaction_state")
	if t == nil || r.hasSilentBroker() {
		return nil // there are none, or the examination is incomplete already and the request would wait
	}
	r.Open, err = txn.ListOpen(ctx, r.Client, surveyTimeout)
	if errors.Is(err, client.ErrCoordinatorOffline) {
		down := slices.DeleteFunc(slices.Clone(t.Partitions), r.served)
		r.skip("some open transactions", err, r.missingReplicas(down)...)
		return nil
	}
	return err
}

// watchVoters reads the quorum until every follower has been seen to fetch, and marks those that have not: in a single answer,
// a voter that died a moment ago looks alive.
func (r *reader) watchVoters(ctx context.Context) error {
	// One from before, one that may be of a request that was still waiting at the leader, and one that proves life.
	const timesNeeded = 3
	fetched := map[int32][]time.Time{}
	for end := time.Now().Add(silent); ; {
		if err := r.quorum(ctx); err != nil {
			return err
		}
		for i, v := range r.Quorum.Voters {
			fetched[v.ID] = slices.CompactFunc(append(fetched[v.ID], v.Seen), time.Time.Equal)
			r.Quorum.Voters[i].Stalled = len(fetched[v.ID]) < timesNeeded
		}
		if len(r.deadVoters()) == 0 || time.Now().After(end) {
			return nil
		}
		if !clock.WaitAtMost(ctx, clock.System{}, nil, 100*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// eligible asks who may lead a partition without a loss (KIP-966).
func (r *reader) eligible(ctx context.Context, topic string, id int32) error {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	t := kmsg.NewDescribeTopicPartitionsRequestTopic()
	t.Topic = topic
	req.Topics = append(req.Topics, t)
	req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: topic, Partition: id} // a response holds only so many partitions
	resp, err := client.SendTo[*kmsg.DescribeTopicPartitionsResponse](ctx, r.Client, "describeTopicPartitions", r.source(), req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := client.Refused(t.ErrorCode, nil); err != nil {
			return err
		}
		for _, p := range t.Partitions {
			if q := r.Partition(topic, p.Partition); q != nil {
				q.Eligible, q.LastELR = p.EligibleLeaderReplicas, p.LastKnownELR
			}
		}
	}
	return nil
}
