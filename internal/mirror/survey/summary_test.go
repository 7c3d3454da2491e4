package survey

import (
	"testing"

	"weir/internal/metadata/mirror"
)

func TestLagTimeIsKnownWithoutTheSource(t *testing.T) {
	topic := Topic{Mirror: &mirror.Topic{State: mirror.Mirroring}, Partitions: []Partition{{Status: &mirror.Status{SourceEnd: -1, LagMs: 9000}}}}
	if records, ms := Summarize(topic).KnownLag(); records != -1 || ms != 9000 {
		t.Errorf("the lag is %d records and %d ms", records, ms)
	}
	topic.Partitions = append(topic.Partitions, Partition{Err: ErrNoLeader})
	if records, ms := Summarize(topic).KnownLag(); records != -1 || ms != -1 {
		t.Errorf("with a partition without a leader, the lag is %d records and %d ms", records, ms)
	}
}
