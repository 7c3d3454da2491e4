package metalog

import "testing"

func TestResignationPassesOverAvoidedVoters(t *testing.T) {
	q := newQuorum(t, 3)
	for round := range int32(6) {
		old := q.leader()
		was := old.Leader()
		wanted, avoided := (was.ID+round%2)%3+1, (was.ID+1-round%2)%3+1
		old.ResignAvoiding(was.Epoch, []int32{avoided})
		q.run(1000)
		if got := q.leader().Leader().ID; got != wanted {
			t.Fatalf("node %d succeeds node %d, want node %d", got, was.ID, wanted)
		}
	}
}

func TestAvoidedVoterLeadsIfNoOtherCan(t *testing.T) {
	q := newQuorum(t, 3)
	old := q.leader()
	was := old.Leader()
	avoided, down := was.ID%3+1, (was.ID+1)%3+1
	q.crash(down)
	old.ResignAvoiding(was.Epoch, []int32{avoided})
	q.run(1000)
	if got := q.leader().Leader().ID; got != avoided {
		t.Fatalf("node %d succeeds node %d, want node %d", got, was.ID, avoided)
	}
}
