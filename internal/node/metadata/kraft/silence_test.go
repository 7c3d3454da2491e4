package kraft

import "testing"

// electOfThree returns a settled quorum, its leader and the two followers.
func electOfThree(t *testing.T, seed uint64) (h *harness, leader LeaderAndEpoch, followers []*node) {
	h = newHarness(seed)
	set, err := NewVoterSet([]Voter{{Replica: Replica{ID: 1}}, {Replica: Replica{ID: 2}}, {Replica: Replica{ID: 3}}})
	if err != nil {
		t.Fatal(err)
	}
	for id := range int32(3) {
		h.add(id+1, dirOf(id+1), set, nil)
	}
	for _, id := range h.ids() {
		h.start(id)
	}
	h.run(5000, 0)
	for _, id := range h.ids() {
		if n := h.nodes[id]; n.core.Role() == Leader {
			leader = LeaderAndEpoch{ID: id, Epoch: n.core.State().Epoch}
		} else {
			followers = append(followers, n)
		}
	}
	return h, leader, followers
}

func TestOneVerdictDeposesNoLeader(t *testing.T) {
	h, leader, followers := electOfThree(t, 1)
	n := followers[0]
	h.step(n, Silence{Leader: leader, Silent: true})
	h.run(400, 0)
	if n.core.Role() != Prospective {
		t.Errorf("after the verdict the voter is %s", n.core.Role())
	}
	h.step(n, Silence{Leader: leader})
	if n.core.Role() != Follower || n.core.State().Epoch != leader.Epoch {
		t.Errorf("after its withdrawal the voter is %s in %+v", n.core.Role(), n.core.State())
	}
}

func TestFalseAlarmDoesNotSlowTheNextElection(t *testing.T) {
	h, leader, followers := electOfThree(t, 1)
	for _, n := range followers {
		h.step(n, Silence{Leader: leader, Silent: true})
		h.step(n, Silence{Leader: leader})
	}
	h.propose(h.nodes[leader.ID], 1) // the waiting fetches return before the voters act
	h.settle()
	h.run(1000, 0)
	if got := h.nodes[leader.ID].core.Role(); got != Leader {
		t.Fatalf("after the false alarm the leader is %s", got)
	}

	h.crash(leader.ID)
	for _, n := range followers {
		h.step(n, Refused{ID: leader.ID})
	}
	h.run(5*quickMs, 0)
	if _, ok := h.leaders[leader.Epoch+1]; !ok {
		t.Errorf("no successor was elected\n%s", &h.out)
	}
}

func TestSimultaneousVerdictsDoNotSplitTheVote(t *testing.T) {
	h, leader, followers := electOfThree(t, 1)
	h.crash(leader.ID)
	for _, n := range followers {
		h.step(n, Silence{Leader: leader, Silent: true})
	}
	h.now += quickMs
	h.run(20, 0)
	if got := h.leaders[leader.Epoch+1]; got != followers[0].id {
		t.Errorf("the next epoch is led by %d\n%s", got, &h.out)
	}
}

func TestHurriedElectionEndsOnSlowLinks(t *testing.T) {
	const hopMs = 80
	for seed := range uint64(20) {
		h, leader, followers := electOfThree(t, seed+1)
		h.crash(leader.ID)
		for _, n := range followers {
			h.step(n, Silence{Leader: leader, Silent: true})
		}
		for elected, start := len(h.leaders), h.now; len(h.leaders) == elected; {
			if h.now-start > 3000 {
				t.Fatalf("seed %d: no leader\n%s", seed, &h.out)
			}
			h.now += hopMs - 1
			h.run(1, 0)
		}
	}
}
