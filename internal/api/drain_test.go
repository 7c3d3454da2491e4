package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

func drainBroker(id int32) records.Versioned {
	return image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, image.DrainKey(id), new("manual"))
}

func TestDrainedFollowerServesConsumersOnlyFromTheISR(t *testing.T) {
	r := newRig(t, 1, 1, 2)
	r.append(0)
	r.follow(0, 1)
	r.replica(0).Follow(2, 5, 5)
	expect := func(code int16) {
		t.Helper()
		if p := r.consume("", 0); p.ErrorCode != code {
			t.Fatalf("got error %d, want %d", p.ErrorCode, code)
		}
	}
	r.change(drainBroker(1))
	expect(0)
	shrink := records.NewPartitionChangeRecord()
	shrink.PartitionID = 0
	shrink.TopicID, shrink.Leader, shrink.ISR = r.replica(0).TopicID(), 2, []int32{2}
	r.change(records.Versioned{Record: &shrink})
	expect(kerr.NotLeaderForPartition.Code)
	r.change(image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, image.DrainKey(1), nil))
	expect(0)
}

func TestAdminRequestsAvoidADrainedBroker(t *testing.T) {
	d := image.NewDelta(image.New())
	for _, id := range []int32{1, 2} {
		if err := d.Replay(drainBroker(id)); err != nil {
			t.Fatal(err)
		}
	}
	for want, brokers := range map[int32][]int32{3: {1, 2, 3, 4}, 1: {1, 2}, 0: {0, 1}} {
		chosen := int32(-1)
		for _, id := range brokers {
			chosen = chooseForAdmins(d.Image(), chosen, id)
		}
		if chosen != want {
			t.Errorf("of %v, got %d, want %d", brokers, chosen, want)
		}
	}
}
