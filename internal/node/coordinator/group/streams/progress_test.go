package streams

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/streams/topology"
)

func offsetsOf(n int) (rows []kmsg.TaskOffset) {
	for p := range int32(n) {
		rows = append(rows, kmsg.TaskOffset{SubtopologyID: "0", Partition: p, Offset: 1})
	}
	return rows
}

func TestReportedOffsetsAreBoundedAndReleased(t *testing.T) {
	w := newWorld(t, 8)
	for i := range 60 {
		c := w.add(fmt.Sprint(i), "p")
		c.offsets = offsetsOf(1000)
		w.beat(c)
		w.beat(c)
	}
	if got, want := w.soft.Bytes(), int64(w.tasks*positionsPerTask*positionBytes); got != want {
		t.Errorf("%d bytes, want %d", got, want)
	}
	if got := w.group.Describe(w.image, w.soft.Progress()).Members[0].TaskOffsets; len(got) != 8 {
		t.Errorf("the first member has the offsets %v", got)
	}
	if w.pass(time.Minute); w.soft.Bytes() != 0 || len(w.soft.progress) != 0 {
		t.Errorf("%d bytes of %d members are left", w.soft.Bytes(), len(w.soft.progress))
	}
}

func TestOffsetsOfAJoinThatIsNotStoredAreReleased(t *testing.T) {
	w := newWorld(t, 2)
	w.add("a", "p0")
	w.settle()
	lost := &thread{id: "lost", offsets: offsetsOf(2)}
	lost.reset()
	if _, err := w.group.Heartbeat(w.step(), lost.request(), classic.Client{}); err != nil || w.soft.Bytes() == 0 {
		t.Fatalf("%d bytes, error %v", w.soft.Bytes(), err)
	}
	if w.settle(); w.soft.Bytes() != 0 {
		t.Errorf("%d bytes are left", w.soft.Bytes())
	}
}

func TestTooManyOffsetsAreRefused(t *testing.T) {
	q := &request{Group: "g", MemberID: "m", MemberEpoch: 1, TaskEndOffsets: offsetsOf(topology.MaxTasks + 1)}
	if err := Validate(q); err == nil || err.Kind != kerr.InvalidRequest {
		t.Errorf("error %v", err)
	}
}

func TestEpochsKeepWhatKafkasPlugInNoted(t *testing.T) {
	w := newWorld(t, 2)
	w.add("a", "p0")
	w.settle()
	meta := *w.group.meta
	meta.StoredDescriptionTopologyEpoch, meta.FailedDescriptionTopologyEpoch = 3, 4
	w.store([]Record{{Kind: KindGroup, Group: "g", Value: &meta}})
	w.threads = nil
	w.add("b", "p1")
	w.settle()
	if got := w.group.meta; got.Epoch != meta.Epoch+2 || got.StoredDescriptionTopologyEpoch != 3 || got.FailedDescriptionTopologyEpoch != 4 {
		t.Errorf("the group's record is %+v", got)
	}
}
