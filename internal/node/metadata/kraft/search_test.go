package kraft

import (
	"fmt"
	"slices"
	"testing"
)

// manySeeds makes a search reach every node, although the harness chooses among them at random.
const manySeeds = 20

// newEmptiedFounder grows a quorum from node 1 to n voters, and empties node 1, which keeps its directory id. It also
// returns where the log ended with one voter, two voters, and so on.
func newEmptiedFounder(t *testing.T, n int32) (h *harness, founder *node, ends []int) {
	t.Helper()
	h = newVoters(t, 1, 1, true)
	founder = h.nodes[1]
	for id := int32(2); id <= n; id++ {
		h.add(id, dirOf(id), VoterSet{}, nil)
	}
	for _, id := range h.ids() {
		h.start(id)
	}
	h.commit(t)
	h.run(3000, 0)
	for id := int32(2); id <= n; id++ {
		ends = append(ends, len(founder.log))
		founder.ref++
		founder.pending[founder.ref] = packet{}
		added := Voter{Replica: h.nodes[id].self, MaxVersion: 1}
		h.step(founder, Request{Ref: founder.ref, Body: AddVoterRequest{Voter: added}})
		h.commit(t)
	}
	if set, _ := founder.core.Voters(); set.Len() != int(n) {
		t.Fatalf("the voters are %s", set)
	}
	h.wipe(1)
	h.run(8000, 0)
	h.commit(t)
	founder.seeds = manySeeds
	return h, founder, ends
}

// copyPrefix starts an empty node, and cuts it off when it has copied count records. edit may change the response.
func (h *harness) copyPrefix(t *testing.T, n *node, count int, edit func(*FetchResponse)) {
	t.Helper()
	h.start(n.id)
	for end := h.now + 5000; len(n.log) == 0; h.run(1, 0) {
		if h.now > end {
			t.Fatalf("node %d copies nothing", n.id)
		}
		for i, p := range h.net {
			if r, ok := p.resp.(FetchResponse); ok && p.to == n.id && len(r.Records) > 0 {
				r.Records = r.Records[:count*entryBytes]
				edit(&r)
				h.net[i].resp = r
			}
		}
	}
	h.isolate(n)
}

func keepResponse(*FetchResponse) {}

func (h *harness) restart(n *node) {
	h.crash(n.id)
	h.start(n.id)
}

// wantWaitThenCopy requires that a node which is cut off waits, and that it copies the log once it is not.
func (h *harness) wantWaitThenCopy(t *testing.T, n *node) {
	t.Helper()
	h.wantNoElection(t)
	if n.state != nil || !n.core.AwaitsLeader() {
		t.Fatalf("it has the state %+v, and waits for a leader: %t", n.state, n.core.AwaitsLeader())
	}
	if n.core.IsSoleVoter() {
		t.Error("it takes itself for the only voter")
	}
	clear(h.cut)
	h.wantNoElection(t)
	if !h.sameLogs() || n.core.AwaitsLeader() {
		t.Fatalf("it has not copied the log\n%s", tail(h.out.String(), 2000))
	}
}

func TestEmptiedFounderDoesNotLeadWithTheVotersOfItsFirstRecords(t *testing.T) {
	for _, isRestarted := range []bool{false, true} {
		for _, isFormatted := range []bool{false, true} {
			t.Run(fmt.Sprintf("restarted=%t,formatted=%t", isRestarted, isFormatted), func(t *testing.T) {
				h, founder, ends := newEmptiedFounder(t, 3)
				if !isFormatted {
					founder.boot = nil
				}
				h.copyPrefix(t, founder, ends[0], keepResponse)
				if isRestarted {
					h.restart(founder)
				}
				h.wantWaitThenCopy(t, founder)
				h.crash(h.findLeader().id)
				h.commit(t)
			})
		}
	}
}

func TestEmptiedFounderDoesNotTrustANewLeadersHighWatermark(t *testing.T) {
	h, founder, ends := newEmptiedFounder(t, 3)
	h.copyPrefix(t, founder, ends[0], func(r *FetchResponse) { r.HighWatermark = 1 })
	h.wantWaitThenCopy(t, founder)
}

func TestEmptiedFounderSupportsNobodyInAFormerQuorum(t *testing.T) {
	h, founder, ends := newEmptiedFounder(t, 5)
	h.crash(2)
	h.run(8000, 0)
	h.commit(t)
	h.copyPrefix(t, founder, ends[1], keepResponse)
	last, epoch := founder.core.log.last(), founder.core.State().Epoch
	if h.isGranted(founder, VoteRequest{Epoch: epoch + 1, Candidate: h.nodes[2].self, Last: last}) {
		t.Error("it votes for the other of two voters, although there are five")
	}
}

// The leader is a witness, so an empty replacement for it ends the wait.
func TestPartOfTheLogWinsWhenAllOtherDisksAreLost(t *testing.T) {
	h := newVoters(t, 1, 3, true)
	h.startEach(h.nodes[1], h.nodes[2], h.nodes[3])
	h.commit(t)
	leader, others := h.awaitLeader(t, 0)
	h.wipe(others[0].id)
	h.copyPrefix(t, others[0], len(leader.log)-1, keepResponse)
	h.wipe(leader.id)
	h.wipe(others[1].id)
	clear(h.cut)
	clear(h.committed)
	h.startEach(leader, others[1])
	h.commit(t)
}

func TestEmptiedFounderDoesNotLeadWithTheVotersOfACopiedSnapshot(t *testing.T) {
	h, founder, ends := newEmptiedFounder(t, 3)
	founder.log = slices.Clone(h.findLeader().log[:ends[0]])
	founder.snap = &Position{Offset: int64(ends[0]), Epoch: 1}
	founder.boot = slices.Clone(founder.boot)
	for i := range founder.boot {
		founder.boot[i].Offset = founder.snap.Offset - 1
	}
	h.start(1)
	h.wantNoElection(t)
	if founder.state == nil || !h.sameLogs() {
		t.Error("it has not joined")
	}
}

func TestStandaloneControllerDoesNotLeadWithALogThatNamesNoVoters(t *testing.T) {
	h := newVoters(t, 1, 3, false)
	h.startEach(h.nodes[1], h.nodes[2], h.nodes[3])
	h.commit(t)
	own, err := NewVoterSet([]Voter{{Replica: Replica{ID: 4, Dir: dirOf(4)}, MaxVersion: 1}})
	if err != nil {
		t.Fatal(err)
	}
	h.add(4, dirOf(4), VoterSet{}, []Control{{Offset: -1, Version: new(int16(1))}, {Offset: -1, Voters: &own}})
	n := h.nodes[4]
	n.seeds = manySeeds
	h.copyPrefix(t, n, 1, keepResponse)
	for range 2 { // with a part of the log, and with all of it
		h.isolate(n)
		h.restart(n)
		h.wantWaitThenCopy(t, n)
	}
}

// newSoleVoter makes a stopped voter whose two bootstrap servers are down.
func newSoleVoter(t *testing.T) (*harness, *node) {
	t.Helper()
	h := newVoters(t, 1, 1, true)
	h.add(2, dirOf(2), VoterSet{}, nil)
	h.nodes[1].seeds = 2
	return h, h.nodes[1]
}

func TestSoleVoterLeadsAfterACrashAtAnyMomentOfItsFirstStart(t *testing.T) {
	for ms := range int64(40) {
		h, n := newSoleVoter(t)
		h.hold = ms%2 == 0
		h.start(1)
		h.run(ms, 0)
		if n.core.AwaitsLeader() {
			t.Errorf("it claims to wait for a leader after %d ms", ms)
		}
		h.hold = false
		h.restart(n)
		h.awaitLeader(t, 2100)
		h.commit(t)
	}
}

// weir restore, weir recover-quorum and weir adopt write a snapshot, and no quorum state.
func TestSoleVoterLeadsFromAToolsSnapshot(t *testing.T) {
	for _, isSeedUp := range []bool{false, true} {
		h, n := newSoleVoter(t)
		for _, each := range h.nodes {
			each.log, each.snap = []entryOnDisk{{epoch: 7, kind: 'd'}}, &Position{Offset: 1, Epoch: 7}
			each.boot = []Control{{Version: n.boot[0].Version}, {Voters: n.boot[1].Voters}}
		}
		if isSeedUp {
			h.start(2)
		}
		h.start(1)
		h.awaitLeader(t, 50)
		h.commit(t)
	}
}

func TestSoleVoterWithoutItsStateLeadsOnceItHasNoBootstrapServers(t *testing.T) {
	h, n := newSoleVoter(t)
	h.start(1)
	h.commit(t)
	n.state = nil
	h.restart(n)
	h.wantNoElection(t)
	if !n.core.AwaitsLeader() {
		t.Error("it does not say why it waits")
	}
	for _, n.seeds = range []int{0, 2} {
		h.restart(n)
		h.awaitLeader(t, 0)
		h.commit(t)
	}
}
