package dumplog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

// remote reads the records of tiered storage, which Apache Kafka's tool does not show as JSON.
type remote struct{ messages schemas }

func (p remote) parse(r batch.Record) (key, value *string, err error) {
	m, _, err := framed(p.messages, "remotelog", r.Value)
	var text string
	if err == nil {
		text, err = remoteText(m)
	}
	if err != nil {
		text = fmt.Sprintf("Error at offset %d, skipping. %v", r.Offset, err)
	}
	return nil, &text, nil
}

func remoteText(m records.Message) (string, error) {
	switch m := m.(type) {
	case *records.RemoteLogSegmentMetadataRecord:
		state, err := stateName(segmentStates(), m.RemoteLogSegmentState)
		var epochs []epoch
		for _, e := range m.SegmentLeaderEpochs {
			epochs = append(epochs, epoch{e.LeaderEpoch, e.Offset})
		}
		id := m.RemoteLogSegmentID
		return fmt.Sprintf("RemoteLogSegmentMetadata{remoteLogSegmentId=%s, startOffset=%d, endOffset=%d, brokerId=%d, maxTimestampMs=%d, "+
			"eventTimestampMs=%d, segmentLeaderEpochs=%s, segmentSizeInBytes=%d, customMetadata=%s, state=%s, txnIdxEmpty=%t}",
			segmentID(id.TopicIDPartition.ID, id.TopicIDPartition.Name, id.TopicIDPartition.Partition, id.ID), m.StartOffset, m.EndOffset, m.BrokerID,
			m.MaxTimestampMs, m.EventTimestampMs, epochText(epochs), m.SegmentSizeInBytes, custom(m.CustomMetadata), state, m.TxnIndexEmpty), err
	case *records.RemoteLogSegmentMetadataUpdateRecord:
		state, err := stateName(segmentStates(), m.RemoteLogSegmentState)
		id := m.RemoteLogSegmentID
		return fmt.Sprintf("RemoteLogSegmentMetadataUpdate{remoteLogSegmentId=%s, customMetadata=%s, state=%s, eventTimestampMs=%d, brokerId=%d}",
			segmentID(id.TopicIDPartition.ID, id.TopicIDPartition.Name, id.TopicIDPartition.Partition, id.ID), custom(m.CustomMetadata), state, m.EventTimestampMs, m.BrokerID), err
	case *records.RemotePartitionDeleteMetadataRecord:
		state, err := stateName([]string{"DELETE_PARTITION_MARKED", "DELETE_PARTITION_STARTED", "DELETE_PARTITION_FINISHED"}, m.RemotePartitionDeleteState)
		p := m.TopicIDPartition
		return fmt.Sprintf("RemotePartitionDeleteMetadata{topicPartition=%s:%s-%d, state=%s, eventTimestampMs=%d, brokerId=%d}",
			p.ID, p.Name, p.Partition, state, m.EventTimestampMs, m.BrokerID), err
	case *records.RemoteLogSegmentMetadataSnapshotRecord:
		state, err := stateName(segmentStates(), m.RemoteLogSegmentState)
		var epochs []epoch
		for _, e := range m.SegmentLeaderEpochs {
			epochs = append(epochs, epoch{e.LeaderEpoch, e.Offset})
		}
		return fmt.Sprintf("RemoteLogSegmentMetadataSnapshot{segmentId=%s, startOffset=%d, endOffset=%d, maxTimestampMs=%d, segmentLeaderEpochs=%s, "+
			"segmentSizeInBytes=%d, customMetadata=%s, state=%s, txnIdxEmpty=%t}",
			m.SegmentID, m.StartOffset, m.EndOffset, m.MaxTimestampMs, epochText(epochs), m.SegmentSizeInBytes, custom(m.CustomMetadata), state, m.TxnIndexEmpty), err
	}
	return "", errors.New("no record of tiered storage")
}

func segmentStates() []string {
	return []string{"COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED", "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED"}
}

func stateName(names []string, n int8) (string, error) {
	if n < 0 || int(n) >= len(names) {
		return "", fmt.Errorf("there is no state %d", n)
	}
	return names[n], nil
}

func segmentID(topicID uuid.UUID, topic string, partition int32, id uuid.UUID) string {
	return fmt.Sprintf("RemoteLogSegmentId{topicIdPartition=%s:%s-%d, id=%s}", topicID, topic, partition, id)
}

func custom(b []byte) string {
	if b == nil {
		return "Optional.empty"
	}
	return fmt.Sprintf("Optional[CustomMetadata{%d bytes}]", len(b))
}

type epoch struct {
	leader int32
	start  int64
}

func epochText(list []epoch) string {
	slices.SortFunc(list, func(a, b epoch) int { return cmp.Compare(a.leader, b.leader) })
	var parts []string
	for _, e := range list {
		parts = append(parts, fmt.Sprintf("%d=%d", e.leader, e.start))
	}
	return "{" + strings.Join(parts, ", ") + "}"
}
