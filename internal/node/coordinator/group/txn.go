package group

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/storage/checkpoint"
)

// TxnCommit answers TxnOffsetCommit: the offsets count once the transaction's
// marker says commit. Topics that do not exist were taken out before, and the others have both name and id. guard is
// what the verification of the transaction gave.
func (c *Core) TxnCommit(s Step, q *kmsg.TxnOffsetCommitRequest, guard uint64, to classic.Waiter) Result {
	var r Result
	check, err := c.mayTxnCommit(s, q)
	if err != nil {
		r.Answers = []classic.Answer{{To: to, Response: TxnCommitRefused(q, txnCommitError(q, err))}}
		return r
	}
	m := q.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	for i := range q.Topics {
		t := &q.Topics[i]
		row := kmsg.NewTxnOffsetCommitResponseTopic()
		row.Topic, row.TopicID = t.Topic, t.TopicID
		for j := range t.Partitions {
			p := &t.Partitions[j]
			e := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			e.Partition = p.Partition
			key := OffsetKey{q.Group, checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}}
			isSkipped, lateErr := c.judgeLateCommit(s, q.MemberID, key, p.Offset)
			if p.Metadata != nil && longer(*p.Metadata, c.config.MaxMetadata) {
				e.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			} else if err := cmp.Or(check(t.TopicID, p.Partition), lateErr); err != nil {
				return Result{Answers: []classic.Answer{{To: to, Response: TxnCommitRefused(q, txnCommitError(q, err))}}}
			} else if !isSkipped {
				o := &Offset{Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, ExpireMs: -1, TopicID: t.TopicID}
				o.CommitMs = s.stampCommit(t.TopicID, p.Partition, s.Wall.StampMs(s.Now))
				if o.LeaderEpoch > 0 { // 0 may be a field that was not set, and a transaction must not be repeated
					s.backdateLateCommit(o, p.Partition, 0)
				}
				s.markLocal(o)
				if p.Metadata != nil {
					o.Metadata = *p.Metadata
				}
				r.Records = append(r.Records, Record{
					Producer: q.ProducerID, Epoch: q.ProducerEpoch, Guard: guard, Delta: int32(len(r.Records)),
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

// mayTxnCommit: a transactional commit need not come from a member. check
// is then asked for each partition.
func (c *Core) mayTxnCommit(s Step, q *kmsg.TxnOffsetCommitRequest) (check consumer.PartitionCheck, err *kerr.Error) {
	if q.Group == "" {
		return nil, kerr.InvalidGroupID
	}
	if g := s.State.Consumer(q.Group); g != nil {
		return g.CheckCommit(q.MemberID, q.InstanceID, q.Generation, true, q.Version)
	}
	if g := s.State.Streams(q.Group); g != nil {
		return checkStreamsCommit(s, g, q.MemberID, q.InstanceID, q.Generation, true, q.Version)
	}
	g := c.find(s, q.Group)
	switch {
	case g != nil:
		return consumer.Any, g.CheckCommit(q.MemberID, q.InstanceID, q.Generation, true)
	case s.State.isShareGroup(q.Group):
		return nil, kerr.GroupIDNotFound
	case q.Generation < 0:
		return consumer.Any, nil // the commit itself makes the group
	case q.Version >= 6:
		return nil, kerr.GroupIDNotFound
	}
	return nil, kerr.IllegalGeneration
}

// txnCommitError replaces STALE_MEMBER_EPOCH for the versions that do not know it.
func txnCommitError(q *kmsg.TxnOffsetCommitRequest, err *kerr.Error) *kerr.Error {
	if err == kerr.StaleMemberEpoch && q.Version < 6 {
		return kerr.IllegalGeneration
	}
	return err
}

// TxnCommitRefused is the answer to a TxnOffsetCommit that failed as a whole.
func TxnCommitRefused(q *kmsg.TxnOffsetCommitRequest, err *kerr.Error) *kmsg.TxnOffsetCommitResponse {
	m := q.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	for i := range q.Topics {
		row := kmsg.NewTxnOffsetCommitResponseTopic()
		row.Topic, row.TopicID = q.Topics[i].Topic, q.Topics[i].TopicID
		for _, p := range q.Topics[i].Partitions {
			e := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			e.Partition, e.ErrorCode = p.Partition, err.Code
			row.Partitions = append(row.Partitions, e)
		}
		m.Topics = append(m.Topics, row)
	}
	return m
}

// EndTxn applies or drops the offsets that a producer's transaction has committed
// here, if any: the marker is written in any case.
func (c *Core) EndTxn(producerID int64, epoch int16, m Marker) Result {
	return Result{Records: []Record{{Producer: producerID, Epoch: epoch, Guard: m.Guard, Marker: &m}}}
}
