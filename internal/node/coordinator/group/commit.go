package group

import (
	"cmp"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/storage/checkpoint"
)

// Commit answers OffsetCommit. Topics that do not exist were taken out before;
// topic ids and names are both filled in. The answer has the rows of q.
func (c *Core) Commit(s Step, q *kmsg.OffsetCommitRequest, to classic.Waiter) Result {
	var r Result
	check, err := c.mayCommit(s, q)
	if err != nil {
		r.Answers = []classic.Answer{{To: to, Response: CommitRefused(q, err)}}
		return r
	}
	m := q.ResponseKind().(*kmsg.OffsetCommitResponse)
	for i := range q.Topics {
		t := &q.Topics[i]
		row := kmsg.NewOffsetCommitResponseTopic()
		row.Topic, row.TopicID = t.Topic, t.TopicID
		for j := range t.Partitions {
			p := &t.Partitions[j]
			e := kmsg.NewOffsetCommitResponseTopicPartition()
			e.Partition = p.Partition
			key := OffsetKey{q.Group, checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}}
			isSkipped, lateErr := c.judgeLateCommit(s, q.MemberID, key, p.Offset)
			if p.Metadata != nil && longer(*p.Metadata, c.config.MaxMetadata) {
				e.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			} else if err := cmp.Or(check(t.TopicID, p.Partition), lateErr); err != nil {
				return Result{Answers: []classic.Answer{{To: to, Response: CommitRefused(q, err)}}}
			} else if !isSkipped {
				o := commitOf(s, q, t, p)
				c.checkLateCommit(s, key, o)
				c.checkKeptPosition(s, q.Generation, key, o, &r)
				r.Records = append(r.Records, Record{
					Producer: noProducer, Delta: int32(len(r.Records)),
					Offset: &OffsetRecord{Key: key, Value: o},
				})
			}
			row.Partitions = append(row.Partitions, e)
		}
		m.Topics = append(m.Topics, row)
	}
	c.committed(s.Now, len(r.Records))
	r.Answers = []classic.Answer{{To: to, Response: m}}
	return r
}

// committed counts offsets that a request stores, and has them expire some time.
func (c *Core) committed(now time.Time, offsets int) {
	c.stats.Commits += int64(offsets)
	if offsets > 0 {
		c.scheduleExpiry(now)
	}
}

// mayCommit is whether a commit may be stored; check is then asked for each partition.
func (c *Core) mayCommit(s Step, q *kmsg.OffsetCommitRequest) (check consumer.PartitionCheck, err *kerr.Error) {
	if g := s.State.Consumer(q.Group); g != nil {
		return g.CheckCommit(q.MemberID, q.InstanceID, q.Generation, false, q.Version)
	}
	if g := s.State.Streams(q.Group); g != nil {
		return checkStreamsCommit(s, g, q.MemberID, q.InstanceID, q.Generation, false, q.Version)
	}
	g := c.find(s, q.Group)
	switch {
	case g != nil:
		if err := g.CheckCommit(q.MemberID, q.InstanceID, q.Generation, false); err != nil {
			return nil, err
		}
		g.Committed(c.step(s), q.MemberID)
	case s.State.isShareGroup(q.Group):
		return nil, kerr.GroupIDNotFound
	case q.Generation < 0: // the commit itself makes the group
	case q.Version >= 9:
		return nil, kerr.GroupIDNotFound
	default:
		return nil, kerr.IllegalGeneration
	}
	return consumer.Any, nil
}

func commitOf(s Step, q *kmsg.OffsetCommitRequest, t *kmsg.OffsetCommitRequestTopic, p *kmsg.OffsetCommitRequestTopicPartition) *Offset {
	now := s.stampTime()
	o := &Offset{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, CommitMs: now.UnixMilli(), ExpireMs: -1, TopicID: t.TopicID}
	if p.Metadata != nil {
		o.Metadata = *p.Metadata
	}
	if q.Version == 1 && p.Timestamp != -1 {
		o.CommitMs = p.Timestamp
	}
	o.CommitMs = s.stampCommit(t.TopicID, p.Partition, o.CommitMs)
	if q.Version >= 2 && q.Version <= 4 && q.RetentionTimeMillis != -1 {
		o.ExpireMs = now.UnixMilli() + q.RetentionTimeMillis
	}
	s.markLocal(o)
	return o
}

// CommitRefused is the answer to an OffsetCommit that failed as a whole.
func CommitRefused(q *kmsg.OffsetCommitRequest, err *kerr.Error) *kmsg.OffsetCommitResponse {
	m := q.ResponseKind().(*kmsg.OffsetCommitResponse)
	for i := range q.Topics {
		row := kmsg.NewOffsetCommitResponseTopic()
		row.Topic, row.TopicID = q.Topics[i].Topic, q.Topics[i].TopicID
		for _, p := range q.Topics[i].Partitions {
			e := kmsg.NewOffsetCommitResponseTopicPartition()
			e.Partition, e.ErrorCode = p.Partition, err.Code
			row.Partitions = append(row.Partitions, e)
		}
		m.Topics = append(m.Topics, row)
	}
	return m
}

// longer compares a text's length in Java's characters.
func longer(s string, limit int) bool {
	if len(s) <= limit {
		return false
	}
	n := 0
	for _, r := range s {
		n += utf16.RuneLen(r)
	}
	return n > limit
}

// DeleteOffsets answers OffsetDelete. Topics that do not exist were taken out before.
func (c *Core) DeleteOffsets(s Step, q *kmsg.OffsetDeleteRequest, to classic.Waiter) Result {
	m := q.ResponseKind().(*kmsg.OffsetDeleteResponse)
	var r Result
	g, consumers := c.peek(s, q.Group), s.State.Consumer(q.Group)
	switch {
	case q.Group == "":
		m.ErrorCode = kerr.InvalidGroupID.Code
	case consumers != nil:
		for _, t := range q.Topics {
			m.Topics = append(m.Topics, c.deleteOffsets(s, q.Group, consumers, t, &r))
		}
	case s.State.Streams(q.Group) != nil:
		for _, t := range q.Topics {
			m.Topics = append(m.Topics, c.deleteOffsets(s, q.Group, s.State.Streams(q.Group), t, &r))
		}
	case g == nil:
		m.ErrorCode = kerr.GroupIDNotFound.Code
	case g.State() != classic.Empty && g.ProtocolType() != classic.Consumer:
		m.ErrorCode = kerr.NonEmptyGroup.Code
	default:
		for _, t := range q.Topics {
			m.Topics = append(m.Topics, c.deleteOffsets(s, q.Group, g, t, &r))
		}
	}
	c.stats.Deletions += int64(len(r.Records))
	r.Answers = []classic.Answer{{To: to, Response: m}}
	return r
}

// reader is a group that has offsets.
type reader interface{ Subscribed(topic string) bool }

func (c *Core) deleteOffsets(s Step, id string, g reader, t kmsg.OffsetDeleteRequestTopic, r *Result) kmsg.OffsetDeleteResponseTopic {
	row := kmsg.NewOffsetDeleteResponseTopic()
	row.Topic = t.Topic
	for _, p := range t.Partitions {
		e := kmsg.NewOffsetDeleteResponseTopicPartition()
		e.Partition = p.Partition
		tp := checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}
		switch {
		case g.Subscribed(t.Topic):
			e.ErrorCode = kerr.GroupSubscribedToTopic.Code
		case s.State.Offset(id, tp) != nil, s.State.Unstable(id, tp):
			r.tombstone(id, tp)
		}
		if e.ErrorCode == 0 {
			c.dropStartOf(s, id, tp)
		}
		row.Partitions = append(row.Partitions, e)
	}
	return row
}

func (r *Result) tombstone(group string, tp checkpoint.TopicPartition) {
	r.Records = append(r.Records, Record{
		Producer: noProducer, Delta: int32(len(r.Records)), Offset: &OffsetRecord{Key: OffsetKey{group, tp}},
	})
}

func (r *Result) tombstoneGroup(id string) {
	r.Records = append(r.Records, Record{Producer: noProducer, Delta: int32(len(r.Records)), Group: &GroupRecord{ID: id}})
}

// DeleteGroup deletes one group with its offsets, or says why it must not be.
func (c *Core) DeleteGroup(s Step, id string) (Result, *kerr.Error) {
	if _, isRunning := s.State.members.Get(id); !isRunning {
		delete(c.soft.former, id)
		c.soft.starts.forget(id)
	}
	if g := s.State.Consumer(id); g != nil {
		return c.deleteConsumer(s, g)
	}
	if g := s.State.Streams(id); g != nil {
		return c.deleteStreams(s, g)
	}
	g := c.peek(s, id)
	switch {
	case g == nil:
		return Result{}, kerr.GroupIDNotFound
	case g.State() != classic.Empty:
		return Result{}, kerr.NonEmptyGroup
	}
	var r Result
	r.deleteOffsets(s, id)
	r.tombstoneGroup(id)
	soft := c.soft.groups[id]
	r.Then = func(s Step, failed *kerr.Error) Result {
		if failed == nil && soft != nil && c.soft.groups[id] == soft {
			c.drop(s, id)
		}
		return Result{}
	}
	return r, nil
}

func (r *Result) deleteOffsets(s Step, id string) {
	for tp := range s.State.Offsets(id) {
		r.tombstone(id, tp)
	}
	for _, tp := range s.State.unstableIn(id) {
		if s.State.Offset(id, tp) == nil {
			r.tombstone(id, tp)
		}
	}
}

// expire forgets offsets that are too old, and groups without members whose
// offsets are all gone.
func (c *Core) expire(s Step) Result {
	var r Result
	var gone []string
	more := c.expireConsumers(s, &r) || c.expireStreams(s, &r)
	for id, v := range s.State.Groups() {
		if more = more || len(r.Records) >= expireAtOnce; more {
			break
		}
		g := c.soft.groups[id]
		if g == nil {
			g = c.peek(s, id)
		}
		if left := c.expireOffsets(s, g, &r); !left && g.State() == classic.Empty && len(v.Members) == 0 {
			r.tombstoneGroup(id)
			gone = append(gone, id)
		}
	}
	kept := map[string]*classic.Group{}
	for _, id := range gone {
		kept[id] = c.soft.groups[id]
	}
	expired := r.expired
	r.Then = func(s Step, failed *kerr.Error) Result {
		if failed != nil {
			expired = nil
		}
		if more && failed == nil {
			// The rest follows at once, in another step: a batch has a limit. After a
			// refusal it has to wait for the next check, else nothing else would be done.
			c.soft.expiry = s.Now
		}
		for id, g := range kept {
			if failed == nil && g != nil && c.soft.groups[id] == g {
				c.drop(s, id)
			}
		}
		return Result{Notices: expired}
	}
	return r
}

// expireAtOnce bounds the records of one step of expiry.
const expireAtOnce = 1000

// expireOffsets writes tombstones for a group's old offsets and tells whether some are left.
func (c *Core) expireOffsets(s Step, g *classic.Group, r *Result) (left bool) {
	owner := offsetOwner{id: g.ID, empty: g.State() == classic.Empty, sinceMs: -1, subscribed: g.Subscribed}
	switch {
	case g.ProtocolType() == "":
	case owner.empty:
		owner.sinceMs = g.SinceMs()
	case g.ProtocolType() == classic.Consumer && g.SubscriptionKnown() && g.State() == classic.Stable:
	default:
		r.NotExpiring = append(r.NotExpiring, g.ID)
		return true
	}
	return c.expireOffsetsOf(s, owner, r)
}
