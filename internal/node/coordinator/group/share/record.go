package share

import (
	"encoding/binary"
	"fmt"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

// Kind is the type of a record: the first two bytes of its key.
type Kind int16

// The kinds.
const (
	KindMember       Kind = 10
	KindGroup        Kind = 11
	KindTarget       Kind = 12
	KindTargetMember Kind = 13
	KindCurrent      Kind = 14
	KindLedger       Kind = 15
)

// IsKind reports whether records of a type belong to share groups.
func IsKind(kind int16) bool { return kind >= int16(KindMember) && kind <= int16(KindLedger) }

func (k Kind) hasMember() bool { return k == KindMember || k == KindTargetMember || k == KindCurrent }

// Record is one record of a share group.
type Record struct {
	Kind   Kind
	Group  string
	Member string          // for the kinds that have one
	Value  records.Message // a pointer to the kind's value; nil for a tombstone
}

// Append adds the record's key to k and returns it with the value, which is nil for a tombstone.
func (r *Record) Append(k []byte) (key, value []byte) {
	// The six keys have only two layouts.
	key = binary.BigEndian.AppendUint16(k, uint16(r.Kind))
	if r.Kind.hasMember() {
		key = (&records.ShareGroupMemberMetadataKey{GroupID: r.Group, MemberID: r.Member}).AppendTo(key, 0)
	} else {
		key = (&records.ShareGroupMetadataKey{GroupID: r.Group}).AppendTo(key, 0)
	}
	if r.Value != nil {
		value = r.Value.AppendTo([]byte{0, 0}, 0)
	}
	return key, value
}

// Parse reads a record from its key without the type and its value without the version, which is nil for a tombstone.
// It keeps no reference to either.
func Parse(kind Kind, key, body []byte, version int16) (*Record, error) {
	r := &Record{Kind: kind}
	var err error
	if kind.hasMember() {
		var k records.ShareGroupMemberMetadataKey
		err = k.ReadFrom(key, 0)
		r.Group, r.Member = k.GroupID, k.MemberID
	} else {
		var k records.ShareGroupMetadataKey
		err = k.ReadFrom(key, 0)
		r.Group = k.GroupID
	}
	if err != nil || body == nil {
		return r, err
	}
	r.Value = newValue(kind)
	return r, r.Value.ReadFrom(body, version)
}

func newValue(kind Kind) records.Message {
	switch kind {
	case KindMember:
		return &records.ShareGroupMemberMetadataValue{}
	case KindGroup:
		return &records.ShareGroupMetadataValue{}
	case KindTarget:
		return &records.ShareGroupTargetAssignmentMetadataValue{}
	case KindTargetMember:
		return &records.ShareGroupTargetAssignmentMemberValue{}
	case KindCurrent:
		return &records.ShareGroupCurrentMemberAssignmentValue{}
	case KindLedger:
		return &records.ShareGroupStatePartitionMetadataValue{}
	}
	panic(fmt.Sprintf("BUG: no value of kind %d", kind))
}

func targetValue(target Partitions) records.Message {
	v := &records.ShareGroupTargetAssignmentMemberValue{}
	for id, ps := range target.sorted() {
		row := records.ShareGroupTargetAssignmentMemberValueTopicPartition{TopicID: id, Partitions: ps}
		v.TopicPartitions = append(v.TopicPartitions, row)
	}
	return v
}

// currentValue encodes a member's assignment. Its state is always 0, stable.
func currentValue(epoch, previous int32, assigned Partitions) records.Message {
	v := &records.ShareGroupCurrentMemberAssignmentValue{MemberEpoch: epoch, PreviousMemberEpoch: previous}
	for id, ps := range assigned.sorted() {
		row := records.ShareGroupCurrentMemberAssignmentValueTopicPartitions{TopicID: id, Partitions: ps}
		v.AssignedPartitions = append(v.AssignedPartitions, row)
	}
	return v
}

// Restore returns the records of a group without members, and the epoch for the share state of its partitions.
// The caller stores that state.
func Restore(id string, partitions Partitions, names map[uuid.UUID]string) (_ []Record, stateEpoch int32) {
	g := New(id)
	l := g.ledger.clone()
	for topic, ps := range partitions {
		l.initialized.add(topic, ps)
		l.names[topic] = names[topic]
	}
	target := &records.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: g.assignmentEpoch}
	return []Record{
		{Kind: KindGroup, Group: id, Value: &records.ShareGroupMetadataValue{Epoch: g.Epoch}},
		{Kind: KindTarget, Group: id, Value: target},
		{Kind: KindLedger, Group: id, Value: l.value()},
	}, g.Epoch
}
