package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
)

func wrap(recs []consumer.Record) []Record {
	out := make([]Record, 0, len(recs))
	for i := range recs {
		out = append(out, Record{Producer: noProducer, Consumer: &recs[i]})
	}
	return out
}

func notConsumer(id string) *consumer.Error { return wrongType(id, classic.Consumer) }

// consumerOf finds a consumer group that has to be there.
func (s *State) consumerOf(id string) (*consumer.Group, *consumer.Error) {
	if g := s.Consumer(id); g != nil {
		return g, nil
	}
	return nil, s.notFound(id, classic.Consumer)
}

// bury puts the tombstones of a consumer group without members before the records
// of the group that takes its place.
func (c *Core) bury(s Step, g *consumer.Group, r *Result) {
	r.Records, r.Atomic = append(wrap(g.Tombstones()), r.Records...), true
	delete(c.soft.consumers, g.ID)
}

// deleteConsumer deletes a consumer group with its offsets.
func (c *Core) deleteConsumer(s Step, g *consumer.Group) (Result, *kerr.Error) {
	if g.Size() > 0 {
		return Result{}, kerr.NonEmptyGroup
	}
	var r Result
	r.deleteOffsets(s, g.ID)
	r.Records = append(r.Records, wrap(g.Tombstones())...)
	delete(c.soft.consumers, g.ID)
	return r, nil
}

// expireConsumers forgets the offsets of consumer groups that are too old and of
// topics that nobody reads, and the groups without members that are left with none.
// more tells that it has not looked at all groups.
func (c *Core) expireConsumers(s Step, r *Result) (more bool) {
	for id := range c.soft.consumers {
		c.prune(s, id) // a record of another kind of group can end one unnoticed
	}
	for id, g := range s.State.Consumers() {
		if left := c.expireOffsetsOf(s, offsetOwner{id, g.Size() == 0, -1, g.Subscribed}, r); !left && g.Size() == 0 {
			r.Records = append(r.Records, wrap(g.Tombstones())...)
			delete(c.soft.consumers, id)
		}
		if len(r.Records) >= expireAtOnce {
			return true
		}
	}
	return false
}

// DescribeConsumer tells of one consumer group.
func (c *Core) DescribeConsumer(s Step, id string) kmsg.ConsumerGroupDescribeResponseGroup {
	g, err := s.State.consumerOf(id)
	if err != nil {
		d := kmsg.NewConsumerGroupDescribeResponseGroup()
		d.Group, d.ErrorCode, d.ErrorMessage = id, err.Kind.Code, &err.Text
		return d
	}
	return g.Describe(s.Image, c.config.Consumer.Assignors)
}

// MayFetch is whether a member may read the group's offsets.
func (s *State) MayFetch(q *kmsg.OffsetFetchRequestGroup) *kerr.Error {
	if g := s.Consumer(q.Group); g != nil {
		return g.CheckFetch(q.MemberID, q.MemberEpoch)
	}
	if g := s.Streams(q.Group); g != nil {
		return g.CheckFetch(q.MemberID, q.MemberEpoch)
	}
	return nil
}
