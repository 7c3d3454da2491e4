package streams

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/group/classic"
)

// missRevocation returns a thread that was to give up tasks for a newcomer, in a response that it has missed.
func missRevocation(t *testing.T) (*world, *thread) {
	w := newWorld(t, 4)
	a := w.add("a", "p0")
	w.settle()
	if r := w.send(a); r.ActiveTasks != nil {
		t.Fatalf("a settled member gets its tasks again: %v", r.ActiveTasks)
	}
	w.beat(w.add("b", "p1"))
	w.pass(2 * time.Second)
	if r := w.send(a); r.MemberEpoch != a.epoch || w.group.member("a").phase != unrevoked {
		t.Fatalf("no revocation has begun: %+v", r)
	}
	return w, a
}

func TestMissedRevocationIsSentAgain(t *testing.T) {
	w, a := missRevocation(t)
	w.beat(a)
	if want := w.group.member("a").assigned.rows(active); !reflect.DeepEqual(a.told[active], want) {
		t.Errorf("the member keeps %v, want %v", a.told[active], want)
	}
}

func TestMemberIsDescribedWithTheTasksThatItHasYetToGiveUp(t *testing.T) {
	w, a := missRevocation(t)
	got := w.group.Describe(w.image, nil).Members[0].Assignment.ActiveTasks
	if !reflect.DeepEqual(got, a.runs[active]) {
		t.Errorf("described %v, but it runs %v", got, a.runs[active])
	}
}

func TestOnlyAJoinRemovesTheRack(t *testing.T) {
	w := newWorld(t, 4)
	a := w.add("a", "p0")
	join := a.request()
	join.RackID = new("r")
	meta := updatedMetadata(*w.group.memberOrNew("a").meta, join, classic.Client{})
	if updatedMetadata(*meta, &request{MemberEpoch: 1}, classic.Client{}).RackID == nil {
		t.Error("a heartbeat has removed the rack")
	}
	if rack := updatedMetadata(*meta, a.request(), classic.Client{}).RackID; rack != nil {
		t.Errorf("a join without a rack keeps %s", *rack)
	}
}

func TestOtherTopologyIsRefusedByItsEpoch(t *testing.T) {
	for epoch, want := range map[int32]*kerr.Error{
		-1: kerr.StreamsInvalidTopology, 0: kerr.StreamsInvalidTopologyEpoch, 1: kerr.InvalidRequest,
	} {
		w := newWorld(t, 4)
		w.beat(w.add("a", "p0"))
		q := w.add("b", "p1").request()
		q.Topology.Epoch, q.Topology.Subtopologies = epoch, q.Topology.Subtopologies[:1]
		err := Validate(q)
		if err == nil {
			_, err = w.group.Heartbeat(w.step(), q, classic.Client{})
		}
		if err == nil || err.Kind != want {
			t.Errorf("epoch %d: got %v, want %v", epoch, err, want)
		}
	}
}

// Apache Kafka ignores a topology's tombstone once the group is gone, and then keeps its topics in memory.
func TestGroupIsDeletedAfterItsParts(t *testing.T) {
	if all := New("g").Tombstones(); all[len(all)-1].Kind != KindGroup {
		t.Errorf("got %+v", all)
	}
}
