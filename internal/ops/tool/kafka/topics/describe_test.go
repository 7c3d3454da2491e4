package topics

import "testing"

func TestTopicWithoutPartitions(t *testing.T) {
	if got := new(topic).replicationFactor(); got != 0 {
		t.Errorf("replication factor %d", got)
	}
}
