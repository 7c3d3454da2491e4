package group

import (
	"cmp"
	"strings"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/group/streams"
)

// Estimates of memory, without the bytes of strings.
const (
	groupBytes     = 1024 // with its trees and soft state
	partBytes      = 384  // a record of a group, or a member in a classic group's record
	offsetBytes    = 176
	nameBytes      = 80  // a subscribed topic
	topicBytes     = 256 // a topic in an assignment
	partitionBytes = 96  // a partition that a member holds
	targetBytes    = 8   // a partition that it shall hold
	// sharedBytes is a partition of a share group, with its state in the share coordinator.
	sharedBytes = 256
	// encodedFactor turns the encoded size of a streams group's deeply nested records into memory.
	encodedFactor = 8
)

// sizes estimates the memory of a State from its records, so it does not depend on how each type of group stores them.
type sizes struct {
	total int64
	parts sorted.Map[part, int64] // the size of the latest record with each key
}

// part is the key of a record.
type part struct {
	group, member string
	kind          int16
}

// Kinds of parts that are no record types.
const (
	kindSum   int16 = -2 // all parts and offsets of the group
	kindGroup int16 = -1 // the group's own record, of any type
)

var noParts = sorted.New[part, int64](func(a, b part) int {
	if c := strings.Compare(a.group, b.group); c != 0 {
		return c
	}
	return cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.member, b.member))
})

func (z *sizes) get(group string, kind int16, member string) int64 {
	n, _ := z.parts.Get(part{group: group, kind: kind, member: member})
	return n
}

// set replaces a part; a size of 0 removes it.
func (z *sizes) set(d *sorted.Draft, p part, size int64) {
	if old, _ := z.parts.Get(p); old != size {
		z.store(d, p, size)
		z.add(d, p.group, size-old)
	}
}

func (z *sizes) add(d *sorted.Draft, group string, n int64) {
	if n != 0 {
		z.total += n
		z.store(d, part{group: group, kind: kindSum}, z.get(group, kindSum, "")+n)
	}
}

func (z *sizes) store(d *sorted.Draft, p part, size int64) {
	if size == 0 {
		sorted.Remove(d, &z.parts, p)
	} else {
		sorted.Put(d, &z.parts, p, size)
	}
}

// clear removes the parts of a group, but not its offsets.
func (z *sizes) clear(d *sorted.Draft, group string) {
	var found []part
	for p := range sorted.From(z.parts, part{group: group, kind: kindGroup}) {
		if p.group != group {
			break
		}
		found = append(found, p)
	}
	for _, p := range found {
		z.set(d, p, 0)
	}
}

// Bytes estimates the memory of all groups and offsets.
func (s *State) Bytes() int64 { return s.sizes.total }

// Bytes estimates the memory of a partition's stored and soft state.
func (c *Core) Bytes(s *State) int64 { return s.Bytes() + c.soft.bytes + c.soft.starts.bytes }

// GroupBytes is the part of Bytes that belongs to one group.
func (c *Core) GroupBytes(s *State, id string) int64 {
	return s.sizes.get(id, kindSum, "") + c.soft.sizes[id]
}

// measure counts a classic or streams group's soft state again, and notes whether a classic group is
// running. It follows every change of that state.
func (c *Core) measure(id string) {
	n := c.soft.streams.groups[id].Bytes()
	g := c.soft.groups[id]
	if g != nil {
		n += g.Bytes()
	}
	if g != nil && g.State() != classic.Empty {
		c.soft.running[id] = g
	} else {
		delete(c.soft.running, id)
	}
	c.soft.bytes += n - c.soft.sizes[id]
	if n == 0 {
		delete(c.soft.sizes, id)
	} else {
		c.soft.sizes[id] = n
	}
}

// measure counts a record of a group that has been applied. Offsets are counted where they are stored.
func (s *State) measure(r *Record) {
	var p part
	var value records.Message
	var own bool
	switch {
	case r.Group != nil:
		p.group, own = r.Group.ID, true
		if r.Group.Value != nil {
			value = r.Group.Value
		}
	case r.Consumer != nil:
		c := r.Consumer
		p, value, own = part{group: c.Group, member: c.Of, kind: int16(c.Kind)}, c.Value, c.Kind == consumer.KindGroup
	case r.Share != nil:
		c := r.Share
		p, value, own = part{group: c.Group, member: c.Member, kind: int16(c.Kind)}, c.Value, c.Kind == share.KindGroup
	case r.Streams != nil:
		c := r.Streams
		p, value, own = part{group: c.Group, member: c.Member, kind: int16(c.Kind)}, c.Value, c.Kind == streams.KindGroup
	default:
		return
	}
	s.countMembers(p.group)
	if own {
		p.kind = kindGroup
	}
	var size int64
	if value != nil {
		size = recordBytes(p.group, p.member, value)
		if own {
			size += groupBytes
		}
	} else if !s.inUse(p.group) {
		s.sizes.clear(s.draft, p.group) // a log may lack the tombstones of its parts
	}
	s.sizes.set(s.draft, p, size)
}

// bytes estimates the memory of an offset; the zero record has none.
func (r OffsetRecord) bytes() int64 {
	if r.Value == nil {
		return 0
	}
	return int64(offsetBytes + len(r.Key.Group) + len(r.Key.Topic) + len(r.Value.Metadata))
}

func recordBytes(group, member string, value records.Message) int64 {
	return int64(partBytes + len(group) + len(member) + valueBytes(value))
}

func valueBytes(value records.Message) (n int) {
	switch v := value.(type) {
	case *records.GroupMetadataValue:
		n = len(v.ProtocolType) + length(v.Protocol)
		for i := range v.Members {
			m := &v.Members[i]
			n += partBytes + len(m.MemberID) + length(m.GroupInstanceID) + len(m.ClientID) + len(m.Subscription) + len(m.Assignment)
		}
	case *records.ConsumerGroupMemberMetadataValue:
		n = length(v.InstanceID) + length(v.RackID) + len(v.ClientID) + length(v.SubscribedTopicRegex) + namesBytes(v.SubscribedTopicNames)
		if v.ClassicMemberMetadata != nil {
			for _, p := range v.ClassicMemberMetadata.SupportedProtocols {
				n += nameBytes + len(p.Name) + len(p.Metadata)
			}
		}
	case *records.ConsumerGroupRegularExpressionValue:
		n = namesBytes(v.Topics)
	case *records.ShareGroupMemberMetadataValue:
		n = length(v.RackID) + len(v.ClientID) + namesBytes(v.SubscribedTopicNames)
	case *records.StreamsGroupMemberMetadataValue, *records.StreamsGroupTopologyValue:
		n = encodedFactor * len(v.AppendTo(nil, 0))
	default:
		n = assignmentBytes(value)
	}
	return n
}

func assignmentBytes(value records.Message) (n int) {
	switch v := value.(type) {
	case *records.ConsumerGroupTargetAssignmentMemberValue:
		for _, t := range v.TopicPartitions {
			n += nameBytes + targetBytes*len(t.Partitions)
		}
	case *records.ConsumerGroupCurrentMemberAssignmentValue:
		for _, t := range v.AssignedPartitions {
			n += topicBytes + partitionBytes*len(t.Partitions)
		}
		for _, t := range v.PartitionsPendingRevocation {
			n += topicBytes + partitionBytes*len(t.Partitions)
		}
	case *records.ShareGroupTargetAssignmentMemberValue:
		for _, t := range v.TopicPartitions {
			n += topicBytes + targetBytes*len(t.Partitions)
		}
	case *records.ShareGroupCurrentMemberAssignmentValue:
		for _, t := range v.AssignedPartitions {
			n += topicBytes + targetBytes*len(t.Partitions)
		}
	case *records.ShareGroupStatePartitionMetadataValue:
		for _, t := range v.InitializingTopics {
			n += topicBytes + sharedBytes*len(t.Partitions)
		}
		for _, t := range v.InitializedTopics {
			n += topicBytes + sharedBytes*len(t.Partitions)
		}
	case *records.StreamsGroupTargetAssignmentMemberValue, *records.StreamsGroupCurrentMemberAssignmentValue:
		n = 2 * encodedFactor * len(v.AppendTo(nil, 0)) // a task is 4 or 8 bytes there
	}
	return n
}

func namesBytes(names []string) int {
	n := nameBytes * len(names)
	for _, name := range names {
		n += len(name)
	}
	return n
}

func length(s *string) int {
	if s == nil {
		return 0
	}
	return len(*s)
}
