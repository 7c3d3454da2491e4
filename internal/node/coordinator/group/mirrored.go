package group

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/storage/checkpoint"
)

// An offset in a mirror belongs to the link until a client commits it here. Kafka's record has no field for the owner, so its
// optional fields show it: only the link's offsets have a topic id but no leader epoch. A reversal raises the partition's epoch and
// the topic's SinceMs, which returns all earlier offsets to the link.

// markLocal makes isLocal hold for a client's new offset in a mirror, unless the client's epoch is from before a reversal. It
// changes nothing that OffsetFetch returns.
func (s Step) markLocal(o *Offset) {
	if s.Image == nil || s.Image.Mirrors().NumActive() == 0 {
		return
	}
	m := s.Image.Mirrors().Topic(o.TopicID)
	if m.Writable() {
		return
	}
	o.CommitMs = max(o.CommitMs, m.SinceMs) // the controller's clock may be ahead
	if o.LeaderEpoch < 0 {
		o.TopicID = uuid.Zero
	}
}

// isLocal reports whether a client has committed o, which may be nil, since the topic last became a mirror.
func (o *Offset) isLocal(m *mirror.Topic, partition int32) bool {
	return o != nil && o.CommitMs >= m.SinceMs && (o.TopicID.IsZero() || o.TopicID == m.ID && o.LeaderEpoch >= m.Start(partition).Epoch)
}

// awaitsRelease reports whether an offset may expire only when a link has released it. The source may be unreachable for long.
func (s Step) awaitsRelease(key OffsetKey, o *Offset) bool {
	m := mirrorOf(s.Image, key.Topic)
	if m.Writable() || o.isLocal(m, key.Partition) {
		return false
	}
	l := s.Image.Mirrors().Link(m.Link)
	return l == nil || l.Err != nil || l.SelectsGroup(key.Group)
}

// CommitMirrored handles a request of mirror.CommitMember or mirror.ReleaseMember.
//
// The caller takes the state before, then catches up with the controller, and then takes the step. If a topic has not ended in
// the step's image, all commits in before were made while it was a mirror. So a late request cannot replace a commit that a consumer
// made after the end, even on a coordinator whose image lags.
func (c *Core) CommitMirrored(s Step, q *kmsg.OffsetCommitRequest, before *State, to classic.Waiter) Result {
	plain := *q
	plain.MemberID, plain.Generation, plain.InstanceID = "", -1, nil
	err := checkMirrored(s, q, before)
	if err == nil {
		if _, refused := c.mayCommit(s, &plain); refused != nil { // it has members, or is a share group
			err = kerr.NonEmptyGroup
		}
	}
	if err != nil {
		return Result{Answers: []classic.Answer{{To: to, Response: CommitRefused(q, err)}}}
	}
	res := CommitRefused(q, kerr.NonEmptyGroup) // which remains for the offsets of clients
	r := Result{Answers: []classic.Answer{{To: to, Response: res}}}
	var expired offsetList
	release := q.MemberID == mirror.ReleaseMember
	retentionMs := c.config.Retention.Milliseconds()
	var usedMs int64
	if release {
		usedMs = c.lastUsedMs(s, q.Group)
	}
	for i, t := range q.Topics {
		m := s.Image.Mirrors().Topic(t.TopicID)
		for j, p := range t.Partitions {
			key := OffsetKey{q.Group, checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}}
			old, row := s.State.Offset(key.Group, key.TopicPartition), &res.Topics[i].Partitions[j]
			if old.isLocal(m, p.Partition) {
				continue
			}
			switch row.ErrorCode = 0; {
			case !release && p.Metadata != nil && longer(*p.Metadata, c.config.MaxMetadata):
				row.ErrorCode = kerr.OffsetMetadataTooLarge.Code
			case !release:
				r.storeCopy(key, m.ID, commitOf(s, q, &t, &p))
			case old == nil:
			case old.isDropped(m, p.Partition):
				p.Offset, p.Metadata = min(p.Offset, m.Start(p.Partition).Offset), nil
				r.storeCopy(key, m.ID, commitOf(s, q, &t, &p))
			case max(old.CommitMs, m.SinceMs, usedMs) <= max(s.Wall.DeletionMs(s.Now), 0)-retentionMs:
				r.tombstone(key.Group, key.TopicPartition)
				expired.add(key.TopicPartition, old.Offset)
			}
		}
	}
	c.committed(s.Now, len(r.Records)-expired.count)
	if expired.count > 0 {
		c.stats.Expirations += int64(expired.count)
		n := c.expiredNotice(q.Group, expired)
		r.Then = func(_ Step, failed *kerr.Error) (r Result) {
			if failed == nil {
				r.Notices = append(r.Notices, n)
			}
			return r
		}
	}
	return r
}

// storeCopy stores an offset as the link's.
func (r *Result) storeCopy(key OffsetKey, topic uuid.UUID, o *Offset) {
	o.TopicID, o.LeaderEpoch, o.ExpireMs = topic, -1, -1
	r.Records = append(r.Records, Record{Producer: noProducer, Delta: int32(len(r.Records)), Offset: &OffsetRecord{Key: key, Value: o}})
}

// isDropped reports whether an offset that is not local lies among the records that a reversal has dropped.
func (o *Offset) isDropped(m *mirror.Topic, partition int32) bool {
	return int(partition) < len(m.Starts) && o.Offset > m.Start(partition).Offset && (o.CommitMs < m.SinceMs || o.LeaderEpoch >= 0)
}

// lastUsedMs returns when clients last used a group without members here. A group that has moved still needs the copied offsets
// of its idle partitions, which some clients never commit.
func (c *Core) lastUsedMs(s Step, id string) (ms int64) {
	if g := c.peek(s, id); g != nil && g.ProtocolType() != "" {
		ms = g.SinceMs()
	}
	for tp, o := range s.State.Offsets(id) {
		if m := mirrorOf(s.Image, tp.Topic); m.Writable() || o.isLocal(m, tp.Partition) {
			ms = max(ms, o.CommitMs)
		}
	}
	return ms
}

func checkMirrored(s Step, q *kmsg.OffsetCommitRequest, before *State) *kerr.Error {
	for _, t := range q.Topics {
		m := s.Image.Mirrors().Topic(t.TopicID)
		for _, p := range t.Partitions {
			tp := checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			switch {
			case m.Writable() || m.Generation() != q.Generation:
				return kerr.StaleMemberEpoch
			case s.State.Unstable(q.Group, tp):
				return kerr.UnstableOffsetCommit
			case s.State.Offset(q.Group, tp) != before.Offset(q.Group, tp):
				return kerr.CoordinatorLoadInProgress
			}
		}
	}
	return nil
}

// earliestRetentionStartMs returns the time from which the retention of an offset counts at the earliest.
func earliestRetentionStartMs(img *image.Image, topic string, commitMs int64) int64 {
	switch m := mirrorOf(img, topic); {
	case m == nil:
		return math.MinInt64
	case m.Writable(): // most consumers move to a mirror when it ends
		return m.EndedMs
	}
	return commitMs
}

// mirrorOf returns the state of a topic that is or was a mirror, or nil. img may be nil.
func mirrorOf(img *image.Image, topic string) *mirror.Topic {
	if img == nil {
		return nil
	}
	return img.MirrorOf(topic)
}
