package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
)

type firstPartition struct{}

func (firstPartition) Partition(string) int32 { return 0 }

func TestBrokerThatFencedItselfNamesItsSuccessor(t *testing.T) {
	for name, test := range map[string]struct {
		fencedItself        bool
		isr                 []int32
		leader, coordinator int32
	}{
		"healthy":              {false, []int32{1, 2, 3}, 1, 1},
		"in replica order":     {true, []int32{1, 3, 2}, 2, 2},
		"only from the ISR":    {true, []int32{1, 3}, 3, 3},
		"nobody can take over": {true, []int32{1}, -1, 1},
	} {
		r := newRig(t, 1, 1, 2, 3)
		for id := range int32(3) {
			b := records.NewRegisterBrokerRecord()
			b.BrokerID, b.Fenced = id+1, false
			b.EndPoints = []records.RegisterBrokerRecordEndPoint{{Host: "h", Port: 1}}
			r.change(records.Versioned{Record: &b})
		}
		change := records.NewPartitionChangeRecord()
		change.TopicID, change.PartitionID, change.ISR = rigTopic, 0, test.isr
		change.Replicas = []int32{1, 2, 3}
		r.change(records.Versioned{Record: &change})
		img := r.images.Image()
		topic, _ := img.TopicByID(rigTopic)
		fencedItself := func(b *image.Broker) bool { return test.fencedItself && b.ID == 1 }

		shared := new(rowCache).lookup(img, fencedItself)
		d := describing{img: img, version: 12, gone: shared.isGone, shared: shared, self: 1}
		if got := d.topic(topic).Partitions[0].Leader; got != test.leader {
			t.Errorf("%s: the leader is %d, want %d", name, got, test.leader)
		}
		groups := NewCoordinated(firstPartition{}, InternalTopic{Name: topic.Name})
		h := FindCoordinator{Images: r.images, Groups: groups, FencedItself: fencedItself}
		found := h.find(&Call{Conn: &network.Conn{}}, "g", &kmsg.FindCoordinatorRequest{})
		if found.NodeID != test.coordinator {
			t.Errorf("%s: the coordinator is %d, want %d", name, found.NodeID, test.coordinator)
		}
	}
}

// The controller elects broker 3 here; see TestWhoLeadsBesideADrainedBroker.
func TestCutOffBrokerNamesNoDrainedCoordinator(t *testing.T) {
	r, cutOff := newCutOffRig(t, 2, 3)
	change := records.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID = rigTopic, 0
	change.Replicas, change.ISR = []int32{1, 2, 3}, []int32{1, 2, 3}
	r.change(records.Versioned{Record: &change}, drainBroker(2))
	groups := NewCoordinated(firstPartition{}, InternalTopic{Name: "t"})
	h := FindCoordinator{Images: r.images, Groups: groups, CutOff: cutOff}
	if got := h.find(r.call(), "g", &kmsg.FindCoordinatorRequest{}).NodeID; got != 3 {
		t.Errorf("the coordinator is %d, want 3", got)
	}
}
