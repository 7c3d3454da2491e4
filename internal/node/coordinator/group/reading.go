package group

import (
	"iter"
	"math"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// These are the questions about the topics that a group of any type reads.

// isReading reports whether a member of the group subscribes to a topic.
func (c *Core) isReading(s Step, id string, t *image.Topic) bool {
	if g := c.soft.groups[id]; g != nil {
		return g.Size() > 0 && g.SubscriptionKnown() && g.Subscribed(t.Name)
	}
	if g := s.State.Consumer(id); g != nil {
		return g.Size() > 0 && g.Subscribed(t.Name)
	}
	if g := s.State.Streams(id); g != nil {
		return g.Subscribed(t.Name)
	}
	g := s.State.Share(id)
	return g != nil && g.Subscribed(t.Name)
}

// knownPartitions returns for how many partitions of a topic a group's stored assignment was made, or 0.
func (s *State) knownPartitions(id string, t *image.Topic) int32 {
	if v := s.Group(id); v != nil {
		return consumer.KnownClassicPartitions(v, t)
	}
	if g := s.Consumer(id); g != nil {
		return g.KnownPartitions(t)
	}
	if g := s.Streams(id); g != nil {
		return g.KnownPartitions(t)
	}
	if g := s.Share(id); g != nil {
		return g.KnownPartitions(t)
	}
	return 0
}

// listSubscribed returns the names of the topics in which a group's members may commit offsets.
func (c *Core) listSubscribed(s Step, id string) []string {
	if g := s.State.Consumer(id); g != nil {
		return g.Topics()
	}
	if g := s.State.Streams(id); g != nil {
		return g.Topics()
	}
	g := c.soft.groups[id]
	if g == nil || g.ProtocolType() != classic.Consumer {
		return nil
	}
	return g.Topics()
}

// findOffset returns a group's offset in a partition, unless that belongs to a deleted topic.
func (s Step) findOffset(id string, t *image.Topic, partition int32) *Offset {
	o := s.State.Offset(id, checkpoint.TopicPartition{Topic: t.Name, Partition: partition})
	if o == nil || o.orphaned(s.Image) {
		return nil
	}
	return o
}

// hasPosition reports whether a group has offsets or share state in a topic.
func (s Step) hasPosition(id string, t *image.Topic) bool {
	if g := s.State.Share(id); g != nil {
		return g.KnownPartitions(t) > 0
	}
	return s.commitsTo(id, t)
}

// commitsTo reports whether a group keeps offsets of its own for a topic. Those in a copy may be the source's.
func (s Step) commitsTo(group string, t *image.Topic) bool {
	if s.Image.IsCopyByID(t.ID) {
		return false
	}
	for o := range s.State.listCommits(group, t.Name) {
		if !o.orphaned(s.Image) {
			return true
		}
	}
	return false
}

// listCommits yields a group's offsets in a topic, and then those of its open transactions.
func (s *State) listCommits(group, topic string) iter.Seq[*Offset] {
	return func(yield func(*Offset) bool) {
		first := OffsetKey{group, checkpoint.TopicPartition{Topic: topic}}
		for k, o := range sorted.From(s.offsets, first) {
			if k.Group != group || k.Topic != topic {
				break
			}
			if !yield(o) {
				return
			}
		}
		for k, o := range sorted.From(s.open, pendingKey{first, math.MinInt64}) {
			if k.Group != group || k.Topic != topic || !yield(o) {
				return
			}
		}
	}
}

// findCommitTimes returns the times of a group's oldest and newest offset in a topic.
func (s *State) findCommitTimes(id, topic string) (oldestMs, newestMs int64) {
	oldestMs = math.MaxInt64
	for o := range s.listCommits(id, topic) {
		oldestMs, newestMs = min(oldestMs, o.CommitMs), max(newestMs, o.CommitMs)
	}
	return oldestMs, newestMs
}
