package api

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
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

func TestLeaderThrottlesADrainedFollowerOnlyForAReassignment(t *testing.T) {
	rejoining := image.ConfigRecord(image.Resource{Type: image.ResourceBroker}, image.RejoiningKey(2), new("true"))
	move := records.NewPartitionChangeRecord()
	move.TopicID, move.PartitionID, move.AddingReplicas = rigTopic, 0, []int32{2}
	for name, c := range map[string]struct {
		changes     []records.Versioned
		isThrottled bool
	}{
		"drained":            {[]records.Versioned{drainBroker(2)}, false},
		"rejoining":          {[]records.Versioned{rejoining}, false},
		"another is drained": {[]records.Versioned{drainBroker(3)}, true},
		"added by a move":    {[]records.Versioned{drainBroker(2), {Record: &move}}, true},
	} {
		r := newRig(t, 1, 1)
		r.append(0)
		r.replica(0).SetThrottled(true, false)
		r.change(c.changes...)
		f := r.fetcher()
		f.Throttle = &fakeThrottle{exceeded: true}
		q := fetchQuery{order: []int32{0}}.request()
		q.ReplicaID = 2
		p := f.Handle(t.Context(), r.call(), q).(*wire.FetchResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || (p.Size() == 0) != c.isThrottled {
			t.Errorf("%s: got %d bytes and error %d", name, p.Size(), p.ErrorCode)
		}
	}
}
