package consumer

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

func TestCooperativeAssignmentKnowsThePartitionsThatItWithholds(t *testing.T) {
	assigned := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{
		{Topic: "t", Partitions: []int32{0}}, {Topic: "other", Partitions: []int32{9}},
	}}
	owned := kmsg.ConsumerMemberMetadata{Version: 1, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{
		{Topic: "t", Partitions: []int32{1, 0}},
	}}
	v := &records.GroupMetadataValue{Members: []records.GroupMetadataValueMemberMetadata{
		{Subscription: owned.AppendTo(nil), Assignment: assigned.AppendTo(nil)}, {},
	}}
	if got := KnownClassicPartitions(v, &image.Topic{Name: "t"}); got != 2 {
		t.Errorf("it knows %d partitions, want 2", got)
	}
}
