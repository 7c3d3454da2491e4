package replication

import (
	"errors"
	"testing"

	"weir/internal/common/protocol/records"
	"weir/internal/node/storage/checkpoint"
)

func broker(id int32, fenced bool) records.Metadata {
	r := records.NewRegisterBrokerRecord()
	r.BrokerID, r.Fenced = id, fenced
	return &r
}

// TestReadyBeforeAllIsRecovered is C10: the broker may be unfenced when it has the logs that live brokers could lead, and takes
// up the others one by one.
func TestReadyBeforeAllIsRecovered(t *testing.T) {
	now := []records.Metadata{
		broker(1, true), broker(2, false), broker(3, true), topic("a", t1),
		part(t1, 0, 1, 0, dirA, 1),    // nobody else has it
		part(t1, 1, 1, 0, dirA, 1, 3), // the other one is dead
		part(t1, 2, -1, 0, dirA, 2, 1),
	}
	e := newEnv(t)
	e.replay(now...)
	e.produce(e.get(t1, 0), "kept")
	if _, _, err := e.dirs.Create(checkpoint.TopicPartition{Topic: "gone"}, t2, dirA, false); err != nil {
		t.Fatal(err)
	}
	if err := e.dirs.Crash(); err != nil {
		t.Fatal(err)
	}
	e.img, e.late = registered(e.epoch), true
	e.open()
	if e.Ready() {
		t.Error("ready before it is known which partitions are here")
	}
	e.replay(now...)
	if e.Ready() {
		t.Error("ready at once, though all may be there in a moment")
	}
	e.clock.Advance(patience)
	for p := range int32(3) {
		if _, err := e.Replica(t1, p); !errors.Is(err, ErrRecovering) {
			t.Errorf("partition %d: %v", p, err)
		}
	}
	if e.Ready() {
		t.Error("ready without the log of a partition that broker 2 could lead")
	}
	e.replay(part(t1, 2, -1, 1, dirA, 1)) // now the last one in sync is this broker
	if !e.Ready() {
		t.Error("not ready, though what is missing is for nobody else to lead")
	}
	if err := e.dirs.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	for p := range int32(3) {
		if s := e.get(t1, p).Status(); s.Leading != (p < 2) {
			t.Errorf("partition %d: %+v", p, s)
		}
	}
	if end := e.get(t1, 0).Log().LogEnd(); end != 1 {
		t.Errorf("the log ends at %d", end)
	}
	list, err := e.fs.ReadDir("/a")
	if err != nil || !anyStray(list) {
		t.Errorf("no stray in %v, %v", list, err)
	}
}
