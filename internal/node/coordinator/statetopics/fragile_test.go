package statetopics

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/config"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/controller"
	"weir/internal/node/metadata/image"
)

// warnInCluster returns what is logged about an offsets topic with these assignments.
func warnInCluster(t *testing.T, brokers int32, assignments ...[]int32) string {
	d := image.NewDelta(image.New())
	replay := func(r records.Metadata) {
		t.Helper()
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			t.Fatal(err)
		}
	}
	for id := range brokers {
		broker := records.NewRegisterBrokerRecord()
		broker.BrokerID = id + 1
		replay(&broker)
	}
	topic := uuid.UUID{15: 9}
	replay(&records.TopicRecord{Name: "__consumer_offsets", TopicID: topic})
	for id, replicas := range assignments {
		r := records.NewPartitionRecord()
		r.PartitionID, r.TopicID, r.Replicas, r.ISR, r.Leader, r.LeaderEpoch, r.PartitionEpoch = int32(id), topic, replicas, replicas, replicas[0], 0, 0
		r.Directories = make([]uuid.UUID, len(replicas))
		replay(&r)
	}
	var log strings.Builder
	WarnOfFragile(d.Apply(image.Provenance{}), slog.New(slog.NewTextHandler(&log, nil)))
	return log.String()
}

func TestWarningOfSingleReplicasIsShort(t *testing.T) {
	line := warnInCluster(t, 3, append(slices.Repeat([][]int32{{1}}, 49), []int32{2, 3})...)
	if !strings.Contains(line, "partitions=49") || !strings.Contains(line, "weir doctor") || len(line) > 500 {
		t.Errorf("got %s", line)
	}
	if line := warnInCluster(t, 1, []int32{1}) + warnInCluster(t, 3, []int32{1, 2}); line != "" {
		t.Errorf("a single broker and a replicated topic need no warning: %s", line)
	}
}

func TestListOfRemoteSegmentsRisesToo(t *testing.T) {
	const tiered = "weir.remote.storage.url=file:///bucket\n"
	for text, want := range map[string]bool{tiered: true, tiered + "rlmm.config.remote.log.metadata.topic.replication.factor=1": false} {
		s, _, err := config.Load("f", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := Raised(s); slices.Contains(got, controller.RaisedTopic{Name: "__remote_log_metadata", Target: 3}) != want {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestInternalTopicsRiseToTheConfiguredFactor(t *testing.T) {
	s, _, err := config.Load("f", []byte("offsets.topic.replication.factor=2\nshare.coordinator.state.topic.replication.factor=1"), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := []controller.RaisedTopic{{Name: "__consumer_offsets", Target: 2}, {Name: "__transaction_state", Target: 3}, {Name: "_schemas", Target: 2, IfFlushed: true}}
	if got := Raised(s); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
