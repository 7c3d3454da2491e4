package consumer

import (
	"encoding/binary"
	"slices"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/assignor"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/metadata/image"
)

// embedded is a subscription or an assignment inside a classic request. Its bytes begin with a version.
type embedded interface {
	ReadPrefix(src []byte, version int16) (rest []byte, err error)
}

// embeddedVersion returns the version to read b in, which is negative if it has none. Newer versions only append fields.
func embeddedVersion(b []byte) int16 {
	const newest = 3
	if len(b) < 2 {
		return -1
	}
	return min(int16(binary.BigEndian.Uint16(b)), newest)
}

// readEmbedded decodes b and reports whether it was readable.
func readEmbedded(b []byte, into embedded) bool {
	version := embeddedVersion(b)
	if version < 0 {
		return false
	}
	_, err := into.ReadPrefix(b[2:], version)
	return err == nil
}

// embedAssignment encodes an assignment in the version of the member's subscription, without deleted topics.
func embedAssignment(img *image.Image, a assignor.Assignment, subscription []byte) []byte {
	v := records.NewConsumerProtocolAssignment()
	for _, t := range a {
		if topic, ok := img.TopicByID(t.Topic); ok {
			row := records.ConsumerProtocolAssignmentAssignedPartition{Topic: topic.Name, Partitions: t.Partitions}
			v.AssignedPartitions = append(v.AssignedPartitions, row)
		}
	}
	version := max(embeddedVersion(subscription), 0)
	return v.AppendTo(binary.BigEndian.AppendUint16(nil, uint16(version)), version)
}

// ownedIn returns the partitions of existing topics that a subscription lists as owned. It is never nil.
func ownedIn(img *image.Image, sub *records.ConsumerProtocolSubscription) report {
	owned := report{}
	for _, t := range sub.OwnedPartitions {
		if topic, ok := img.Topic(t.Topic); ok {
			owned = append(owned, report{{TopicID: topic.ID, Partitions: t.Partitions}}...)
		}
	}
	return owned
}

func classicMetadata(sessionMs int32, protocols []classic.Protocol) *records.ConsumerGroupMemberMetadataValueClassicMemberMetadata {
	v := &records.ConsumerGroupMemberMetadataValueClassicMemberMetadata{SessionTimeoutMs: sessionMs}
	for _, p := range protocols {
		v.SupportedProtocols = append(v.SupportedProtocols,
			records.ConsumerGroupMemberMetadataValueClassicMemberMetadataSupportedProtocol{Name: p.Name, Metadata: slices.Clone(p.Metadata)})
	}
	return v
}
