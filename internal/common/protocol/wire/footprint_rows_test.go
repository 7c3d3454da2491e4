package wire

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPartitionRowsCountAsByReflection(t *testing.T) {
	type reflected kmsg.MetadataResponseTopicPartition
	row := kmsg.MetadataResponseTopicPartition{Replicas: make([]int32, 3, 9), ISR: make([]int32, 2, 3), OfflineReplicas: []int32{1}}
	got, want := PrepareResponse(&[]kmsg.MetadataResponseTopicPartition{row, {}}), PrepareResponse(&[]reflected{reflected(row), {}})
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
