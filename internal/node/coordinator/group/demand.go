package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/storage/checkpoint"
)

// Demand estimates by how much a request would raise GroupBytes. It is not positive for a request that only replaces what
// its sender has. The estimate precedes the step, because a step changes soft state that cannot be taken back.
func (c *Core) Demand(s Step, id string, request kmsg.Request, clientID string) int64 {
	var n int64
	switch q := request.(type) {
	case *kmsg.OffsetCommitRequest:
		for i := range q.Topics {
			for _, p := range q.Topics[i].Partitions {
				key := OffsetKey{id, checkpoint.TopicPartition{Topic: q.Topics[i].Topic, Partition: p.Partition}}
				old := OffsetRecord{key, s.State.Offset(key.Group, key.TopicPartition)}
				n += max(newOffsetBytes(key, p.Metadata)-old.bytes(), 0) // a request may name a partition twice
			}
		}
	case *kmsg.TxnOffsetCommitRequest:
		for i := range q.Topics {
			for _, p := range q.Topics[i].Partitions {
				n += newOffsetBytes(OffsetKey{Group: id, TopicPartition: checkpoint.TopicPartition{Topic: q.Topics[i].Topic}}, p.Metadata)
			}
		}
	case *kmsg.JoinGroupRequest:
		n = c.joinDemand(s, q, clientID)
	case *kmsg.SyncGroupRequest:
		n = s.State.syncDemand(q)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		n = s.consumerDemand(q, clientID)
	case *kmsg.ShareGroupHeartbeatRequest:
		n = s.shareDemand(q, clientID)
	case *kmsg.AlterShareGroupOffsetsRequest:
		n = s.State.alterShareDemand(q)
	case *kmsg.StreamsGroupHeartbeatRequest:
		n = s.State.streamsDemand(q, clientID)
	}
	if n > 0 && !s.State.inUse(id) {
		n += int64(groupBytes + partBytes + len(id))
	}
	return n
}

func newOffsetBytes(key OffsetKey, metadata *string) int64 {
	return OffsetRecord{key, &Offset{}}.bytes() + int64(length(metadata))
}

func (c *Core) joinDemand(s Step, q *kmsg.JoinGroupRequest, clientID string) int64 {
	if s.State.Consumer(q.Group) == nil {
		return c.soft.groups[q.Group].JoinBytes(q, classic.Client{ID: clientID})
	}
	n := recordBytes(q.Group, q.MemberID, &records.ConsumerGroupMemberMetadataValue{InstanceID: q.InstanceID, ClientID: clientID})
	for _, p := range q.Protocols {
		n += int64(nameBytes + len(p.Name) + len(p.Metadata))
	}
	return n - s.State.sizes.get(q.Group, int16(consumer.KindMember), q.MemberID)
}

func (s *State) syncDemand(q *kmsg.SyncGroupRequest) int64 {
	n, stored := 0, s.Group(q.Group)
	if stored == nil || len(q.GroupAssignment) == 0 {
		return 0
	}
	for _, a := range q.GroupAssignment {
		n += len(a.MemberAssignment)
	}
	for i := range stored.Members {
		n -= len(stored.Members[i].Assignment)
	}
	return int64(n)
}

// memberDemand is the growth by a member's record. A new member also gets records of its target and assignment.
func (s *State) memberDemand(group string, kind int16, member string, epoch int32, value records.Message) int64 {
	switch old := s.sizes.get(group, kind, member); {
	case old > 0:
		return recordBytes(group, member, value) - old
	case epoch == 0:
		return recordBytes(group, member, value) + 2*recordBytes(group, member, nil)
	}
	return 0 // it learns that it is unknown
}

// assignedBytes estimates the assignment of all partitions of the topics that a group does not read yet.
func (s Step) assignedBytes(topics []string, reads func(topic string) bool, perPartition int) (n int64) {
	for _, name := range topics {
		if t, ok := s.Image.Topic(name); ok && !reads(name) {
			n += int64(topicBytes + perPartition*t.NumPartitions())
		}
	}
	return n
}

func (s Step) consumerDemand(q *kmsg.ConsumerGroupHeartbeatRequest, clientID string) int64 {
	if q.MemberEpoch < 0 {
		return 0
	}
	g := s.State.Consumer(q.Group)
	return s.assignedBytes(q.SubscribedTopicNames, func(topic string) bool { return g != nil && g.Subscribed(topic) }, partitionBytes) +
		s.State.memberDemand(q.Group, int16(consumer.KindMember), q.MemberID, q.MemberEpoch, &records.ConsumerGroupMemberMetadataValue{
			InstanceID: q.InstanceID, RackID: q.RackID, ClientID: clientID,
			SubscribedTopicNames: q.SubscribedTopicNames, SubscribedTopicRegex: q.SubscribedTopicRegex,
		})
}

// PatternDemand is the growth of a consumer group by storing the topics that a pattern matches.
func (s *State) PatternDemand(group, pattern string, topics []string) int64 {
	return recordBytes(group, pattern, &records.ConsumerGroupRegularExpressionValue{Topics: topics}) -
		s.sizes.get(group, int16(consumer.KindRegex), pattern)
}

func (s Step) shareDemand(q *kmsg.ShareGroupHeartbeatRequest, clientID string) int64 {
	if q.MemberEpoch < 0 {
		return 0
	}
	g := s.State.Share(q.GroupID)
	initialized := func(name string) bool {
		t, exists := s.Image.Topic(name)
		return g != nil && exists && len(g.Initialized()[t.ID]) > 0
	}
	return s.assignedBytes(q.SubscribedTopicNames, initialized, sharedBytes) +
		s.State.memberDemand(q.GroupID, int16(share.KindMember), q.MemberID, q.MemberEpoch, &records.ShareGroupMemberMetadataValue{
			RackID: q.RackID, ClientID: clientID, SubscribedTopicNames: q.SubscribedTopicNames,
		})
}

func (s *State) alterShareDemand(q *kmsg.AlterShareGroupOffsetsRequest) int64 {
	n := recordBytes(q.GroupID, "", nil)
	for _, t := range q.Topics {
		n += int64(topicBytes + sharedBytes*len(t.Partitions))
	}
	return n - s.sizes.get(q.GroupID, int16(share.KindLedger), "")
}

func (s *State) streamsDemand(q *kmsg.StreamsGroupHeartbeatRequest, clientID string) int64 {
	described := q.Topology != nil || q.ClientTags != nil || q.UserEndpoint != nil || q.ProcessID != nil || q.RackID != nil || q.InstanceID != nil
	if q.MemberEpoch < 0 || !described {
		return 0
	}
	kept := kmsg.StreamsGroupHeartbeatRequest{
		Version: q.Version, ClientTags: q.ClientTags, UserEndpoint: q.UserEndpoint, ProcessID: q.ProcessID, RackID: q.RackID, InstanceID: q.InstanceID,
	}
	if s.sizes.get(q.Group, int16(streams.KindTopology), "") == 0 { // a group keeps its first topology
		kept.Topology = q.Topology
	}
	return int64(encodedFactor*(len(kept.AppendTo(nil))+len(clientID))) +
		s.memberDemand(q.Group, int16(streams.KindMember), q.MemberID, q.MemberEpoch, nil)
}
