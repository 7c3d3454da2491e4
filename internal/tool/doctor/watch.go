package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/tool/client"
	"weir/internal/tool/transactions"
)

// transactions finds those that hang, as kafka-transactions find-hanging does.
func (r *reader) transactions(ctx context.Context) error {
	led := map[int32][]client.Partition{}
	coordinatorDown := false
	r.partitions(func(t Topic, p Partition) {
		led[p.Leader] = append(led[p.Leader], client.Partition{Topic: p.Topic, Partition: p.ID})
		coordinatorDown = coordinatorDown || t.Name == "__transaction_state" && !r.alive(p.Leader)
	})
	if coordinatorDown {
		return errors.New("a coordinator is down, and its transactions cannot be told from hanging ones")
	}
	for _, id := range r.living() {
		found, err := transactions.FindHanging(ctx, r.Client, id, led[id], transactions.DefaultMaxTimeout)
		if err != nil {
			r.Unread = append(r.Unread, fmt.Sprintf("transactions on broker %d: %v", id, err))
		}
		for _, h := range found {
			r.Hanging = append(r.Hanging, Hanging{
				Partition: Partition{Topic: h.Topic, ID: h.Partition.Partition}, ProducerID: h.ProducerID, Start: h.CurrentTxnStartOffset, Since: stamp(h.LastTimestamp),
			})
		}
	}
	return nil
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
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// watched is how long a group that is behind is looked at: a little more than the five seconds between two automatic
// commits.
const watched = 6 * time.Second

// groups finds members that have something to do and make no progress on it.
func (r *reader) groups(ctx context.Context) error {
	first, err := r.behind(ctx)
	if err != nil || len(first) == 0 {
		return err
	}
	select {
	case <-time.After(watched):
	case <-ctx.Done():
		return ctx.Err()
	}
	later, err := r.behind(ctx)
	for _, s := range first {
		same := func(n Stuck) bool {
			return n.Group == s.Group && n.Topic == s.Topic && n.ID == s.ID && n.Committed == s.Committed && n.Member == s.Member
		}
		if i := slices.IndexFunc(later, same); i >= 0 {
			r.Stuck = append(r.Stuck, later[i])
		}
	}
	return err
}

// behind lists what members have and have not read to the end.
func (r *reader) behind(ctx context.Context) ([]Stuck, error) {
	lags, err := r.Admin.Lag(ctx)
	if err != nil {
		return nil, r.Explain("listGroups", err)
	}
	var out []Stuck
	for _, g := range lags.Sorted() {
		for _, l := range g.Lag.Sorted() {
			if l.Member == nil || l.Lag <= 0 || l.Err != nil {
				continue
			}
			out = append(out, Stuck{
				Partition: Partition{Topic: l.Topic, ID: l.Partition}, Group: g.Group, Member: l.Member.ClientID, Host: l.Member.ClientHost,
				Committed: l.Commit.At, End: l.End.Offset,
			})
		}
	}
	return out, nil
}

// eligible asks who may lead a partition without a loss (KIP-966).
func (r *reader) eligible(ctx context.Context, topic string) error {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	t := kmsg.NewDescribeTopicPartitionsRequestTopic()
	t.Topic = topic
	req.Topics = append(req.Topics, t)
	resp, err := askLiving[*kmsg.DescribeTopicPartitionsResponse](ctx, r, "describeTopicPartitions", req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for i := range r.Topics {
				for j := range r.Topics[i].Partitions {
					if q := &r.Topics[i].Partitions[j]; q.Topic == topic && q.ID == p.Partition {
						q.Eligible, q.LastELR = p.EligibleLeaderReplicas, p.LastKnownELR
					}
				}
			}
		}
	}
	return nil
}
