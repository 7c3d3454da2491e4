package share

import (
	"fmt"
	"maps"
	"slices"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/subscription"
	"weir/internal/node/metadata/image"
)

// Type is the group type and the protocol type of share groups.
const Type = "share"

// The states of a group, by Kafka's names.
const (
	Empty  = "Empty"
	Stable = "Stable"
)

// leaveEpoch is the epoch of a member that leaves.
const leaveEpoch = -1

// Group is one share group. It is immutable.
type Group struct {
	ID              string
	Epoch           int32
	metadataHash    int64 // of the subscribed topics
	assignmentEpoch int32
	assignmentMs    int64 // when the targets were computed; 0 if unknown
	members         sorted.Map[string, *member]
	targets         sorted.Map[string, Partitions] // in a compacted log a target can precede its member
	names           subscription.Index             // of the members' topics
	ledger          *ledger
}

// member is immutable.
type member struct {
	rack          *string
	clientID      string
	clientHost    string
	topics        []string // sorted and shared
	epoch         int32
	previousEpoch int32
	assigned      Partitions
}

// New returns a group that has no record yet.
func New(id string) *Group { return &Group{ID: id, Epoch: 1, assignmentEpoch: 1, ledger: &ledger{}} }

// Size returns the number of members.
func (g *Group) Size() int { return g.members.Len() }

// State returns Empty or Stable.
func (g *Group) State() string {
	if g.Size() == 0 {
		return Empty
	}
	return Stable
}

// Initialized returns the partitions that have share state. The caller must not modify them.
func (g *Group) Initialized() Partitions { return g.ledger.initialized }

// StateTopics lists the topics for which the share coordinator may hold state of the group.
func (g *Group) StateTopics() []uuid.UUID {
	return slices.SortedFunc(maps.Keys(g.ledger.names), uuid.UUID.Compare)
}

// StateTopicName returns the name of one of StateTopics.
func (g *Group) StateTopicName(id uuid.UUID) (name string, listed bool) {
	name, listed = g.ledger.names[id]
	return name, listed
}

// Subscribed reports whether any member reads a topic.
func (g *Group) Subscribed(topic string) bool { return g.names.Has(topic) }

// HasState reports whether a partition has share state.
func (g *Group) HasState(topic uuid.UUID, partition int32) bool {
	return g.ledger.initialized.has(topic, partition)
}

// KnownPartitions returns the number after the last partition of a topic that has share state, or 0.
func (g *Group) KnownPartitions(t *image.Topic) int32 {
	partitions := g.ledger.initialized[t.ID]
	if len(partitions) == 0 {
		return 0
	}
	return partitions[len(partitions)-1] + 1
}

func (g *Group) member(id string) *member {
	m, _ := g.members.Get(id)
	return m
}

func (g *Group) target(id string) Partitions {
	t, _ := g.targets.Get(id)
	return t
}

// Apply returns the group after a record, or nil if it is gone. g is nil if there was no such group. Compaction leaves
// any subset of a group's records, so each one creates what it refers to, and a tombstone of something missing is ignored.
func Apply(g *Group, r *Record) *Group {
	if r.Value == nil && (g == nil || r.Kind == KindGroup) {
		return nil
	}
	if g == nil {
		g = New(r.Group)
	}
	n := *g
	switch v := r.Value.(type) {
	case nil:
		n.applyTombstone(r)
	case *records.ShareGroupMetadataValue:
		n.Epoch, n.metadataHash = v.Epoch, v.MetadataHash
	case *records.ShareGroupTargetAssignmentMetadataValue:
		n.assignmentEpoch, n.assignmentMs = v.AssignmentEpoch, v.AssignmentTimestamp
	case *records.ShareGroupStatePartitionMetadataValue:
		n.ledger = readLedger(v)
	case *records.ShareGroupTargetAssignmentMemberValue:
		target := Partitions{}
		for _, t := range v.TopicPartitions {
			target.add(t.TopicID, t.Partitions)
		}
		n.targets = n.targets.Set(r.Member, target)
	case *records.ShareGroupMemberMetadataValue:
		m := n.editMember(r.Member)
		m.rack, m.clientID, m.clientHost = v.RackID, v.ClientID, v.ClientHost
		n.names, m.topics = n.names.Replace(m.topics, subscription.Sorted(v.SubscribedTopicNames))
	case *records.ShareGroupCurrentMemberAssignmentValue:
		m := n.editMember(r.Member)
		m.epoch, m.previousEpoch, m.assigned = v.MemberEpoch, v.PreviousMemberEpoch, Partitions{}
		for _, t := range v.AssignedPartitions {
			m.assigned.add(t.TopicID, t.Partitions)
		}
	default:
		panic(fmt.Sprintf("BUG: %T is no value of a share group", v))
	}
	return &n
}

func (g *Group) applyTombstone(r *Record) {
	switch r.Kind {
	case KindMember:
		if m := g.member(r.Member); m != nil {
			g.names, _ = g.names.Replace(m.topics, nil)
			g.members = g.members.Delete(r.Member)
		}
	case KindTarget:
		g.assignmentEpoch, g.assignmentMs = -1, 0
	case KindTargetMember:
		g.targets = g.targets.Delete(r.Member)
	case KindCurrent:
		if g.member(r.Member) != nil {
			m := g.editMember(r.Member)
			m.epoch, m.previousEpoch, m.assigned = leaveEpoch, leaveEpoch, nil
		}
	case KindLedger:
		g.ledger = &ledger{}
	}
}

// editMember replaces a member with a copy, or adds it, and returns it. g must be Apply's working copy.
func (g *Group) editMember(id string) *member {
	m := &member{previousEpoch: leaveEpoch}
	if old := g.member(id); old != nil {
		*m = *old
	}
	g.members = g.members.Set(id, m)
	return m
}
