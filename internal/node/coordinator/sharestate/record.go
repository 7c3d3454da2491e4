package sharestate

import (
	"encoding/binary"
	"fmt"

	"weir/internal/common/protocol/records"
)

// The first two bytes of a record's key.
const (
	snapshotType uint16 = 0
	updateType   uint16 = 1
)

// Kind says what a record does to its share partition.
type Kind int8

// The kinds of records.
const (
	KindSnapshot Kind = iota
	KindUpdate
	KindTombstone
)

// Value is the content of a record. An update stores neither state epoch nor timestamps.
type Value struct {
	SnapshotEpoch         int32
	StateEpoch            int32
	LeaderEpoch           int32
	DeliveryCompleteCount int32
	StartOffset           int64
	CreatedMs             int64
	WrittenMs             int64 // later than CreatedMs in the copy of a cold snapshot
	Batches               []Batch
}

// Record is one record of __share_group_state.
type Record struct {
	Kind   Kind
	Key    Key
	Offset int64 // in the log
	Value
}

// Append appends the record's key to buf and returns it with the value, which is nil for a tombstone.
func (r *Record) Append(buf []byte) (key, value []byte) {
	keyType := snapshotType
	if r.Kind == KindUpdate {
		keyType = updateType
	}
	// The keys of both types have the same fields.
	k := records.ShareSnapshotKey{GroupID: r.Key.Group, TopicID: r.Key.Topic, Partition: r.Key.Partition}
	key = k.AppendTo(binary.BigEndian.AppendUint16(buf, keyType), 0)
	if r.Kind == KindTombstone {
		return key, nil
	}
	value = make([]byte, 2, 48+20*len(r.Batches)) // starts with version 0
	if r.Kind == KindUpdate {
		v := records.ShareUpdateValue{
			SnapshotEpoch: r.SnapshotEpoch, LeaderEpoch: r.LeaderEpoch, StartOffset: r.StartOffset, DeliveryCompleteCount: r.DeliveryCompleteCount,
			StateBatches: exportBatches[records.ShareUpdateValueStateBatch](r.Batches),
		}
		return key, v.AppendTo(value, 0)
	}
	v := records.ShareSnapshotValue{
		SnapshotEpoch: r.SnapshotEpoch, StateEpoch: r.StateEpoch, LeaderEpoch: r.LeaderEpoch, StartOffset: r.StartOffset,
		DeliveryCompleteCount: r.DeliveryCompleteCount, CreateTimestamp: r.CreatedMs, WriteTimestamp: r.WrittenMs,
		StateBatches: exportBatches[records.ShareSnapshotValueStateBatch](r.Batches),
	}
	return key, v.AppendTo(value, 0)
}

// ParseRecord decodes a record and keeps no reference to its arguments. ok is false for a key of an unknown type,
// which Apache Kafka skips too.
func ParseRecord(offset int64, key, value []byte) (r Record, ok bool, err error) {
	if len(key) < 2 {
		return r, false, fmt.Errorf("record key of %d bytes", len(key))
	}
	keyType := binary.BigEndian.Uint16(key)
	if keyType != snapshotType && keyType != updateType {
		return r, false, nil
	}
	var k records.ShareSnapshotKey
	if err := k.ReadFrom(key[2:], 0); err != nil {
		return r, false, err
	}
	r.Key, r.Offset = Key{Group: k.GroupID, Topic: k.TopicID, Partition: k.Partition}, offset
	switch {
	case value == nil && keyType == snapshotType:
		r.Kind = KindTombstone
	case len(value) < 2:
		err = fmt.Errorf("record value of %d bytes", len(value))
	case keyType == updateType:
		var v records.ShareUpdateValue
		err = v.ReadFrom(value[2:], int16(binary.BigEndian.Uint16(value)))
		r.Kind, r.Value = KindUpdate, Value{
			SnapshotEpoch: v.SnapshotEpoch, LeaderEpoch: v.LeaderEpoch, StartOffset: v.StartOffset, DeliveryCompleteCount: v.DeliveryCompleteCount,
			Batches: importBatches(v.StateBatches),
		}
	default:
		var v records.ShareSnapshotValue
		err = v.ReadFrom(value[2:], int16(binary.BigEndian.Uint16(value)))
		r.Value = Value{
			SnapshotEpoch: v.SnapshotEpoch, StateEpoch: v.StateEpoch, LeaderEpoch: v.LeaderEpoch, StartOffset: v.StartOffset,
			DeliveryCompleteCount: v.DeliveryCompleteCount, CreatedMs: v.CreateTimestamp, WrittenMs: v.WriteTimestamp,
			Batches: importBatches(v.StateBatches),
		}
	}
	return r, err == nil, err
}

type storedBatch interface {
	records.ShareSnapshotValueStateBatch | records.ShareUpdateValueStateBatch
}

func exportBatches[B storedBatch](batches []Batch) []B {
	return convert(batches, func(b Batch) B {
		return B(records.ShareUpdateValueStateBatch{FirstOffset: b.First, LastOffset: b.Last, DeliveryState: int8(b.State), DeliveryCount: b.Count})
	})
}

func importBatches[B storedBatch](batches []B) []Batch {
	return convert(batches, func(stored B) Batch {
		b := records.ShareUpdateValueStateBatch(stored)
		return Batch{First: b.FirstOffset, Last: b.LastOffset, State: DeliveryState(b.DeliveryState), Count: b.DeliveryCount}
	})
}

func convert[A, B any](in []A, f func(A) B) []B {
	if len(in) == 0 {
		return nil
	}
	out := make([]B, len(in))
	for i := range in {
		out[i] = f(in[i])
	}
	return out
}
