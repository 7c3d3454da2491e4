package statetopics

import (
	"encoding/json"
	"slices"
	"testing"

	"weir/internal/config"
	"weir/internal/metadata/controller"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
)

// TestCure: partitions with one replica get up to three, spread over the brokers; others are left alone.
func TestCure(t *testing.T) {
	d := image.NewDelta(image.New())
	replay := func(r records.Metadata) {
		t.Helper()
		if err := d.Replay(records.Versioned{Record: r}); err != nil {
			t.Fatal(err)
		}
	}
	topic := uuid.UUID{15: 9}
	replay(&records.TopicRecord{Name: "__consumer_offsets", TopicID: topic})
	for id, replicas := range [][]int32{{1}, {2}, {2, 3}, {4}} {
		r := records.NewPartitionRecord()
		r.PartitionID, r.TopicID, r.Replicas, r.ISR, r.Leader, r.LeaderEpoch, r.PartitionEpoch = int32(id), topic, replicas, replicas, replicas[0], 0, 0
		r.Directories = make([]uuid.UUID, len(replicas))
		replay(&r)
	}
	x, ok := d.Apply(image.Provenance{}).Topic("__consumer_offsets")
	if !ok {
		t.Fatal("no topic")
	}
	for _, c := range []struct {
		brokers []int32
		want    string
	}{
		{[]int32{1, 2}, `[{"topic":"__consumer_offsets","partition":0,"replicas":[1,2]},{"topic":"__consumer_offsets","partition":1,"replicas":[2,1]},{"topic":"__consumer_offsets","partition":3,"replicas":[4,2,1]}]`},
		{[]int32{1, 2, 3, 4}, `[{"topic":"__consumer_offsets","partition":0,"replicas":[1,2,3]},{"topic":"__consumer_offsets","partition":1,"replicas":[2,3,4]},{"topic":"__consumer_offsets","partition":3,"replicas":[4,1,2]}]`},
	} {
		got, err := json.Marshal(cure(x, c.brokers))
		if err != nil || string(got) != `{"version":1,"partitions":`+c.want+`}` {
			t.Errorf("%v: %s, %v", c.brokers, got, err)
		}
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
