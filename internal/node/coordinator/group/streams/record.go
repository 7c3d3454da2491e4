package streams

import (
	"encoding/binary"

	"weir/internal/common/protocol/records"
)

// Kind is the type of a record: the first two bytes of its key.
type Kind int16

// The kinds.
const (
	KindGroup        Kind = 17
	KindMember       Kind = 19
	KindTarget       Kind = 20
	KindTargetMember Kind = 21
	KindCurrent      Kind = 22
	KindTopology     Kind = 23
)

// IsKind reports whether records of a type belong to streams groups.
func IsKind(kind int16) bool { return newValue(Kind(kind)) != nil }

func newValue(kind Kind) records.Message {
	switch kind {
	case KindGroup:
		return &records.StreamsGroupMetadataValue{}
	case KindMember:
		return &records.StreamsGroupMemberMetadataValue{}
	case KindTarget:
		return &records.StreamsGroupTargetAssignmentMetadataValue{}
	case KindTargetMember:
		return &records.StreamsGroupTargetAssignmentMemberValue{}
	case KindCurrent:
		return &records.StreamsGroupCurrentMemberAssignmentValue{}
	case KindTopology:
		return &records.StreamsGroupTopologyValue{}
	}
	return nil
}

// hasMember reports whether a key holds a member id after the group id. Keys differ in nothing else.
func (k Kind) hasMember() bool { return k == KindMember || k == KindTargetMember || k == KindCurrent }

// Record is one record of a streams group.
type Record struct {
	Kind   Kind
	Group  string
	Member string
	// Value is a pointer to the kind's value of package records; nil for a tombstone.
	Value records.Message
}

// valueVersion is the version in which all values are written.
const valueVersion = 0

// Append adds the record's key to k and returns it with the value, which is nil for a tombstone.
func (r *Record) Append(k []byte) (key, value []byte) {
	key = binary.BigEndian.AppendUint16(k, uint16(r.Kind))
	if r.Kind.hasMember() {
		key = (&records.StreamsGroupMemberMetadataKey{GroupID: r.Group, MemberID: r.Member}).AppendTo(key, 0)
	} else {
		key = (&records.StreamsGroupMetadataKey{GroupID: r.Group}).AppendTo(key, 0)
	}
	if r.Value != nil {
		value = r.Value.AppendTo(binary.BigEndian.AppendUint16(nil, valueVersion), valueVersion)
	}
	return key, value
}

// Parse reads a record from its key without the type and its value without the version, which is nil for a tombstone.
// It keeps no reference to either.
func Parse(kind Kind, key, body []byte, version int16) (*Record, error) {
	r := &Record{Kind: kind}
	var err error
	if kind.hasMember() {
		var k records.StreamsGroupMemberMetadataKey
		err = k.ReadFrom(key, 0)
		r.Group, r.Member = k.GroupID, k.MemberID
	} else {
		var k records.StreamsGroupMetadataKey
		err = k.ReadFrom(key, 0)
		r.Group = k.GroupID
	}
	if err != nil || body == nil {
		return r, err
	}
	r.Value = newValue(kind)
	return r, r.Value.ReadFrom(body, version)
}

type (
	targetRow  = records.StreamsGroupTargetAssignmentMemberValueTaskIDs
	currentRow = records.StreamsGroupCurrentMemberAssignmentValueTaskIDs
)

func targetValue(s tasks) *records.StreamsGroupTargetAssignmentMemberValue {
	rows := func(r role) (out []targetRow) {
		for id, run := range s.bySubtopology(r) {
			out = append(out, targetRow{SubtopologyID: id, Partitions: run.partitions()})
		}
		return out
	}
	return &records.StreamsGroupTargetAssignmentMemberValue{ActiveTasks: rows(active), StandbyTasks: rows(standby), WarmupTasks: rows(warmup)}
}

func readTarget(v *records.StreamsGroupTargetAssignmentMemberValue) tasks {
	var list []task
	for r, rows := range [][]targetRow{active: v.ActiveTasks, standby: v.StandbyTasks, warmup: v.WarmupTasks} {
		for _, row := range rows {
			for _, p := range row.Partitions {
				list = append(list, task{subtopology: row.SubtopologyID, partition: p, role: role(r)})
			}
		}
	}
	return newTasks(list)
}

func (m *member) currentValue() *records.StreamsGroupCurrentMemberAssignmentValue {
	rows := func(s tasks, r role) (out []currentRow) {
		for id, run := range s.bySubtopology(r) {
			row := currentRow{SubtopologyID: id, Partitions: run.partitions(), AssignmentEpochs: []int32{}}
			for i := 0; r == active && i < len(run); i++ {
				row.AssignmentEpochs = append(row.AssignmentEpochs, run[i].granted)
			}
			out = append(out, row)
		}
		return out
	}
	return &records.StreamsGroupCurrentMemberAssignmentValue{
		MemberEpoch: m.epoch, PreviousMemberEpoch: m.previousEpoch, State: int8(m.phase),
		ActiveTasks: rows(m.assigned, active), ActiveTasksPendingRevocation: rows(m.revoking, active),
		StandbyTasks: rows(m.assigned, standby), StandbyTasksPendingRevocation: rows(m.revoking, standby),
		WarmupTasks: rows(m.assigned, warmup), WarmupTasksPendingRevocation: rows(m.revoking, warmup),
	}
}

func (m *member) readCurrent(v *records.StreamsGroupCurrentMemberAssignmentValue) {
	m.epoch, m.previousEpoch, m.phase = v.MemberEpoch, v.PreviousMemberEpoch, phase(v.State)
	m.assigned = readHeld(m.epoch, v.ActiveTasks, v.StandbyTasks, v.WarmupTasks)
	m.revoking = readHeld(m.epoch, v.ActiveTasksPendingRevocation, v.StandbyTasksPendingRevocation, v.WarmupTasksPendingRevocation)
}

// readHeld reads a list for each role. Active tasks that older versions stored without epochs take the member's.
func readHeld(epoch int32, byRole ...[]currentRow) tasks {
	var list []task
	for r, rows := range byRole {
		for _, row := range rows {
			for i, p := range row.Partitions {
				t := task{subtopology: row.SubtopologyID, partition: p, role: role(r)}
				if t.role == active {
					if t.granted = epoch; len(row.AssignmentEpochs) == len(row.Partitions) {
						t.granted = row.AssignmentEpochs[i]
					}
				}
				list = append(list, t)
			}
		}
	}
	return newTasks(list)
}
