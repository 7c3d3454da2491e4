package observe

import (
	"maps"
	"testing"

	"weir/internal/node/metrics"
	"weir/internal/node/replication/partition"
)

func TestTrafficDoesNotFallWhenReplicasClose(t *testing.T) {
	newStats := func(bytes int64) *partition.Stats {
		s := &partition.Stats{}
		s.BytesIn.Add(bytes)
		s.ReplicationBytesOut.Add(bytes)
		return s
	}
	type replicas = map[*partition.Stats]string
	type topics = map[string]metrics.Topic
	kept, moved, deleted := newStats(1), newStats(10), newStats(100)
	var tally trafficTally
	for i, step := range []struct {
		open replicas
		want topics
	}{
		{replicas{kept: "a", moved: "a", deleted: "b"}, topics{"a": {BytesIn: 11}, "b": {BytesIn: 100}}},
		{replicas{kept: "a"}, topics{"a": {BytesIn: 11}, "": {BytesIn: 100}}},
		{replicas{kept: "a", newStats(0): "b"}, topics{"a": {BytesIn: 11}, "b": {}, "": {BytesIn: 100}}},
		{replicas{}, topics{"": {BytesIn: 111}}},
	} {
		got := tally.read(func() replicas { return step.open })
		if !maps.Equal(got.topics, step.want) || got.replication.ReplicationBytesOut != 111 {
			t.Errorf("step %d: got %+v, want %+v and 111 replicated bytes", i, got, step.want)
		}
	}
}
