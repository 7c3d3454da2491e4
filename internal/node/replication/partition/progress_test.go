package partition

import "testing"

func TestFollowerCopiesLogThatStartsInsideBatch(t *testing.T) {
	leader, f := newReplica(t, nil), newReplica(t, nil)
	leader.lead(4, 1)
	leader.produce(t, AcksLeader, "a", "b", "c", "d")
	if _, err := leader.DeleteRecords(2); err != nil {
		t.Fatal(err)
	}
	f.Follow(1, 4, 1)
	at, _, err := f.StartAt(4, 2)
	if err != nil {
		t.Fatal(err)
	}
	if at, did := f.copyOnce(t, leader, 4, at); did != "end 4 hw 4" || at.LogStart != 2 {
		t.Errorf("%s, log start %d; want end 4 hw 4, log start 2", did, at.LogStart)
	}
}
