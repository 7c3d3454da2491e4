package watch

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/ops/admin"
)

type ids = []int32

// place applies metadata of four brokers and one partition, whose first in-sync replica leads.
func place(m *model, now time.Time, replicas, isr ids) {
	cluster := &kmsg.DescribeClusterResponse{}
	for id := range int32(4) {
		cluster.Brokers = append(cluster.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: id + 1})
	}
	partitions := []described{{Leader: isr[0], Replicas: replicas, ISR: isr}}
	topics := []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: partitions}}
	m.applyMetadata(now, cluster, &kmsg.MetadataResponse{Topics: topics})
}

// newMovingModel returns a model whose partition has begun to move from broker 2 to broker 3.
func newMovingModel() *model {
	m := &model{}
	m.resume(at(0))
	place(m, at(0), ids{1, 2}, ids{1, 2})
	place(m, at(1), ids{1, 3, 2}, ids{1, 2})
	return m
}

func listMove(m *model, now time.Time) {
	p := admin.Partition{Topic: "t", Replicas: ids{1, 3, 2}}
	m.moves.Record(now, []admin.Reassignment{{Partition: p, Adding: ids{3}, Removing: ids{2}}})
}

func wantHealth(t *testing.T, when string, s *Snapshot, want admin.Health) {
	t.Helper()
	if got := s.ObservedHealth(s.Topics[0], s.Partitions[0]); got != want {
		t.Errorf("%s: health %v, want %v", when, got, want)
	}
}

func TestHealthyMoveNeverLooksLikeAFault(t *testing.T) {
	m := newMovingModel()
	wantHealth(t, "before it is listed", m.snapshot(at(1)), admin.Reassigning)
	listMove(m, at(60))
	s := m.snapshot(at(60))
	if p := s.Partitions[0]; s.DetailedRole(p, 3) != Joining || !s.IsLeaving(p, 2) || s.IsLeaving(p, 1) {
		t.Errorf("the move is %+v", s.Reassignments)
	}
	m.moves.Record(at(61), nil)
	wantHealth(t, "while the metadata is behind the list", m.snapshot(at(61)), admin.Reassigning)
	place(m, at(62), ids{1, 3}, ids{1, 3})
	s = m.snapshot(at(62))
	wantHealth(t, "afterwards", s, admin.Healthy)
	var got []Change
	for _, e := range s.Events {
		got = append(got, e.Change)
	}
	want := []Change{{Kind: ReplicaAdded, To: 3}, {Kind: JoinedISR, To: 3}, {Kind: ReplicaRemoved, To: 2}}
	if !slices.Equal(got, want) {
		t.Errorf("events %v, want %v", got, want)
	}
}

func TestMoveWithNewTargetStaysHealthy(t *testing.T) {
	m := newMovingModel()
	place(m, at(2), ids{3, 4, 1, 2}, ids{1, 2})
	wantHealth(t, "before it is listed", m.snapshot(at(2)), admin.Reassigning)
}

func TestMoveHidesNoFault(t *testing.T) {
	m := newMovingModel()
	listMove(m, at(1))
	place(m, at(2), ids{1, 3, 2}, ids{1})
	wantHealth(t, "without the leaving replica", m.snapshot(at(2)), admin.UnderReplicated)

	m = newMovingModel()
	listMove(m, at(1))
	place(m, at(2), ids{1, 3}, ids{1})
	wantHealth(t, "when the new replica fails after the move", m.snapshot(at(2)), admin.UnderReplicated)

	m = newMovingModel()
	wantHealth(t, "when no list confirms the move", m.snapshot(at(7)), admin.UnderReplicated)
}
