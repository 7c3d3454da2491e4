package kraft

import (
	"fmt"
	"slices"
	"testing"

	"weir/test/harness/testseed"
)

// TestSimulationWithChangingVoters adds and removes voters amid the faults of TestSimulation. Whenever the faults pause, the
// quorum must commit again, also without a node that no majority needs.
func TestSimulationWithChangingVoters(t *testing.T) {
	for _, seed := range testseed.List(t, 12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { simulateChanges(t, seed) })
	}
}

func simulateChanges(t *testing.T, seed uint64) {
	h := newHarness(seed)
	defer func() {
		if r := recover(); r != nil {
			t.Fatalf("%v\n%s", r, tail(h.out.String(), 4000))
		}
	}()
	nodes := 2 + h.rnd.IntN(4)
	h.startDynamic(t, 1+h.rnd.IntN(nodes), nodes)
	h.slow = h.rnd.IntN(3) > 0
	loss := []float64{0, 0.02, 0.2}[h.rnd.IntN(3)]
	for range 8 {
		for range 1 + h.rnd.IntN(8) {
			h.changeVoters()
			h.run(int64(h.rnd.IntN(3)), loss) // so that the fault meets a change that only some nodes have
			h.disturb()
			h.run(int64(h.rnd.IntN([]int{5, 100, 4000}[h.rnd.IntN(3)])), loss)
		}
		h.repair()
		if id := int32(1 + h.rnd.IntN(nodes)); h.canSpare(id) {
			h.crash(id)
		}
		h.requireProgress(t)
	}
	h.repair()
	h.requireProgress(t)
}

// startDynamic starts nodes at kraft.version 1, of which the first ones vote.
func (h *harness) startDynamic(t *testing.T, voters, nodes int) {
	var first []Voter
	for id := int32(1); id <= int32(nodes); id++ {
		h.add(id, dirOf(id), VoterSet{}, nil)
		first = append(first, Voter{Replica: h.nodes[id].self, MaxVersion: 1})
	}
	set, err := NewVoterSet(first[:voters])
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range set.Voters() {
		h.nodes[v.ID].boot = []Control{{Offset: -1, Version: new(int16(1))}, {Offset: -1, Voters: &set}}
	}
	h.repair()
	h.requireProgress(t)
}

// repair ends all cuts and starts the nodes that are down.
func (h *harness) repair() {
	clear(h.cut)
	for _, id := range h.ids() {
		if h.nodes[id].core == nil {
			h.start(id)
		}
	}
}

func (h *harness) running() (nodes []*node) {
	for _, id := range h.ids() {
		if n := h.nodes[id]; n.core != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// changeVoters asks each leader to add or remove a node. Half of the time, the leader reaches only some of the others.
func (h *harness) changeVoters() {
	for _, n := range h.running() {
		if n.core.Role() != Leader {
			continue
		}
		if h.rnd.IntN(2) == 0 {
			for _, id := range h.ids() {
				h.cut[[2]int32{n.id, id}] = h.rnd.IntN(2) == 0
			}
		}
		h.toggleVoter(n, h.nodes[int32(1+h.rnd.IntN(len(h.nodes)))])
	}
}

func (h *harness) toggleVoter(leader, n *node) {
	var body RequestBody = AddVoterRequest{Voter: Voter{Replica: n.self, MaxVersion: 1}}
	if leader.core.set.Has(n.self) {
		body = RemoveVoterRequest{Voter: n.self}
	}
	leader.ref++
	leader.pending[leader.ref] = packet{from: None}
	h.step(leader, Request{From: None, Ref: leader.ref, Body: body})
}

// canSpare reports whether every set of voters that some node goes by has a majority without this node.
func (h *harness) canSpare(id int32) bool {
	return !slices.ContainsFunc(h.running(), func(n *node) bool {
		_, votes := n.core.set.Get(id)
		return votes && n.core.set.Len() < 3
	})
}

// requireProgress waits until a voter leads and every running node knows a new record to be committed. It returns the leader.
func (h *harness) requireProgress(t *testing.T) *node {
	t.Helper()
	before := int64(len(h.committed))
	lags := func(n *node) bool { return n.core.HighWatermark() <= before }
	for deadline := h.now + 60_000; h.now < deadline; h.run(250, 0) {
		for _, n := range h.running() {
			if n.core.Role() != Leader || !n.core.isVoter() {
				continue
			}
			if !slices.ContainsFunc(h.running(), lags) {
				return n
			}
			h.propose(n, 1)
		}
	}
	h.status()
	for _, n := range h.running() {
		h.printf("%d: voters %s", n.id, n.core.set)
	}
	t.Fatalf("not every node commits beyond offset %d\n%s", before, tail(h.out.String(), 2000))
	return nil
}

func TestRemovedLeaderOfTwoFinishesItsRemoval(t *testing.T) {
	for _, restart := range []bool{false, true} {
		h := newHarness(1)
		h.startDynamic(t, 2, 2)
		leader := h.requireProgress(t)
		other := h.nodes[3-leader.id]
		h.crash(other.id)
		h.toggleVoter(leader, leader)
		if restart {
			h.crash(leader.id)
		}
		h.run(5000, 0)
		h.repair()
		if n := h.requireProgress(t); !n.core.set.IsOnly(other.self) {
			t.Errorf("restart %t: the voters are %s", restart, n.core.set)
		}
	}
}

func TestRemovedFollowerWithTheLongestLogFinishesItsRemoval(t *testing.T) {
	h := newHarness(1)
	h.startDynamic(t, 4, 4)
	leader := h.requireProgress(t)
	removed := h.nodes[leader.id%4+1]
	for _, id := range h.ids() {
		h.cut[[2]int32{leader.id, id}] = id != removed.id
	}
	h.toggleVoter(leader, removed)
	h.run(100, 0)
	h.crash(leader.id)
	if n := h.requireProgress(t); n.core.set.Has(removed.self) {
		t.Errorf("the voters are %s", n.core.set)
	}
}

// A restart forgets the high watermark, so the log alone makes every removal since the last snapshot look uncommitted.
func TestFormerVoterDoesNotStandAfterARestart(t *testing.T) {
	for name, prepare := range map[string]func(*node){
		"it saw its removal committed": func(n *node) { n.committed = Position{Offset: n.core.HighWatermark(), Epoch: n.core.State().Epoch} },
		"it is only a broker now":      func(n *node) { n.endpoints = nil },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(1)
			h.startDynamic(t, 3, 3)
			leader := h.requireProgress(t)
			removed := h.nodes[leader.id%3+1]
			h.toggleVoter(leader, removed)
			h.requireProgress(t)
			prepare(removed)
			for _, id := range h.ids() {
				h.crash(id)
			}
			h.start(removed.id)
			for range 50 {
				h.run(100, 0)
				if role := removed.core.Role(); role != Follower && role != Unattached {
					t.Fatalf("the former voter is %s", role)
				}
			}
			h.repair()
			h.requireProgress(t)
		})
	}
}

func TestSplitVoteDoesNotRepeatForever(t *testing.T) {
	h := newHarness(1)
	h.startDynamic(t, 2, 2)
	epoch := h.requireProgress(t).core.State().Epoch + 1
	for _, n := range h.running() {
		h.crash(n.id)
		n.state = &QuorumState{Epoch: epoch, Leader: None, Voted: n.self}
	}
	h.net = nil
	h.repair()
	if now := h.requireProgress(t).core.State().Epoch; now > epoch+5 {
		t.Errorf("the election took %d epochs", now-epoch)
	}
}
