package tier

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/epoch"
)

// MetadataTopic is the topic that lists the remote segments.
const MetadataTopic = "__remote_log_metadata"

// A record has no key. Its value starts with three bytes: the frame version, the record type and that type's version.
const (
	frameVersion = 1
	typeAdd      = 0
	typeUpdate   = 1
	// typePartitionDeletion is in Kafka's schema, but no broker writes it.
	typePartitionDeletion = 2
)

// MetadataPartition returns the partition of MetadataTopic that holds the records about a partition.
func MetadataPartition(topicID uuid.UUID, partition, partitions int32) int32 {
	fold := func(b []byte) uint32 { return binary.BigEndian.Uint32(b) ^ binary.BigEndian.Uint32(b[4:]) }
	javaHash := 31*(31*(31+fold(topicID[8:]))+fold(topicID[:8])) + uint32(partition)
	return int32(murmur2(binary.BigEndian.AppendUint32(nil, javaHash))&math.MaxInt32) % partitions
}

// murmur2 hashes four bytes with the seed of Kafka's partitioner.
func murmur2(four []byte) uint32 {
	const seed, mix uint32 = 0x9747b28c, 0x5bd1e995
	k := binary.LittleEndian.Uint32(four) * mix
	h := seed ^ 4
	h = h*mix ^ (k^k>>24)*mix
	h = (h ^ h>>13) * mix
	return h ^ h>>15
}

// Check returns an error for a segment whose record would stop Apache Kafka's reader.
func (s *Segment) Check() error {
	switch {
	case s.StartOffset < 0 || s.EndOffset < s.StartOffset:
		return fmt.Errorf("the offsets %d to %d are no range", s.StartOffset, s.EndOffset)
	case s.Size < 0 || s.Size > math.MaxInt32:
		return fmt.Errorf("the size %d is out of range", s.Size)
	case len(s.Epochs) == 0:
		return errors.New("the segment has no leader epoch")
	}
	return nil
}

// AppendRecord appends the value that announces the segment's state: the whole segment for CopyStarted, which must pass
// Check, and otherwise an update.
func AppendRecord(dst []byte, s *Segment) []byte {
	if s.State != CopyStarted {
		m := records.RemoteLogSegmentMetadataUpdateRecord{
			BrokerID: s.Broker, EventTimestampMs: s.EventTime, CustomMetadata: s.Custom, RemoteLogSegmentState: int8(s.State),
		}
		p := &m.RemoteLogSegmentID.TopicIDPartition
		m.RemoteLogSegmentID.ID, p.ID, p.Name, p.Partition = s.ID, s.Partition.TopicID, s.Partition.Topic, s.Partition.Index
		return m.AppendTo(append(dst, frameVersion, typeUpdate, 0), 0)
	}
	m := records.RemoteLogSegmentMetadataRecord{
		StartOffset: s.StartOffset, EndOffset: s.EndOffset, BrokerID: s.Broker, MaxTimestampMs: s.MaxTimestamp, EventTimestampMs: s.EventTime,
		SegmentSizeInBytes: int32(s.Size), CustomMetadata: s.Custom, TxnIndexEmpty: s.TxnIndexEmpty,
	}
	p := &m.RemoteLogSegmentID.TopicIDPartition
	m.RemoteLogSegmentID.ID, p.ID, p.Name, p.Partition = s.ID, s.Partition.TopicID, s.Partition.Topic, s.Partition.Index
	if s.ArrivedMs > 0 && s.ArrivedMs < s.EventTime {
		arrived := binary.BigEndian.AppendUint64(nil, uint64(s.ArrivedMs))
		m.UnknownTags = []records.Tag{{Number: meaning.ArrivalTag, Data: arrived}}
	}
	for _, e := range s.Epochs {
		m.SegmentLeaderEpochs = append(m.SegmentLeaderEpochs,
			records.RemoteLogSegmentMetadataRecordSegmentLeaderEpoch{LeaderEpoch: e.Epoch, Offset: e.StartOffset})
	}
	return m.AppendTo(append(dst, frameVersion, typeAdd, 0), 0)
}

// ParseRecord reads what AppendRecord or Apache Kafka wrote. An update has only Partition, ID, State, Custom, Broker and
// EventTime. The segment is nil for a valid record that is about none.
func ParseRecord(value []byte) (*Segment, error) {
	if len(value) < 3 || value[0] != frameVersion || value[1] > typePartitionDeletion || value[2] != 0 {
		return nil, fmt.Errorf("unknown frame, type or version: the value starts with [% x]", value[:min(len(value), 3)])
	}
	m := records.NewRemoteLog(int16(value[1]))
	if err := m.ReadFrom(value[3:], 0); err != nil {
		return nil, err
	}
	switch m := m.(type) {
	case *records.RemoteLogSegmentMetadataRecord:
		return parseAdd(m)
	case *records.RemoteLogSegmentMetadataUpdateRecord:
		p, state := m.RemoteLogSegmentID.TopicIDPartition, State(m.RemoteLogSegmentState)
		if state <= CopyStarted || state > DeleteFinished {
			return nil, fmt.Errorf("a segment cannot be updated to state %d", state)
		}
		return &Segment{
			Partition: Partition{p.ID, p.Name, p.Partition}, ID: m.RemoteLogSegmentID.ID,
			State: state, Custom: slices.Clone(m.CustomMetadata), Broker: m.BrokerID, EventTime: m.EventTimestampMs,
		}, nil
	}
	return nil, nil
}

func parseAdd(m *records.RemoteLogSegmentMetadataRecord) (*Segment, error) {
	if m.RemoteLogSegmentState != int8(CopyStarted) {
		return nil, fmt.Errorf("a segment cannot be added in state %d", m.RemoteLogSegmentState)
	}
	entries := make([]epoch.Entry, len(m.SegmentLeaderEpochs))
	for i, e := range m.SegmentLeaderEpochs {
		entries[i] = epoch.Entry{Epoch: e.LeaderEpoch, StartOffset: e.Offset}
	}
	slices.SortFunc(entries, func(a, b epoch.Entry) int { return cmp.Compare(a.Epoch, b.Epoch) })
	p := m.RemoteLogSegmentID.TopicIDPartition
	s := &Segment{
		Partition: Partition{p.ID, p.Name, p.Partition}, ID: m.RemoteLogSegmentID.ID,
		StartOffset: m.StartOffset, EndOffset: m.EndOffset, MaxTimestamp: m.MaxTimestampMs, Epochs: epoch.Build(entries),
		Size: int64(m.SegmentSizeInBytes), TxnIndexEmpty: m.TxnIndexEmpty, Custom: slices.Clone(m.CustomMetadata),
		Broker: m.BrokerID, EventTime: m.EventTimestampMs,
	}
	for _, tag := range m.UnknownTags {
		if tag.Number == meaning.ArrivalTag && len(tag.Data) == 8 {
			s.ArrivedMs = int64(binary.BigEndian.Uint64(tag.Data))
		}
	}
	if s.EndOffset == math.MaxInt64 {
		return nil, errors.New("no offset can follow the segment")
	}
	if err := s.Check(); err != nil {
		return nil, err
	}
	return s, nil
}
