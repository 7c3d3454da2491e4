package kraft

import (
	"fmt"
	"slices"
	"testing"
)

// newVoters makes n stopped voters with empty disks. A dynamic quorum's directory ids outlast a wipe.
func newVoters(t *testing.T, seed uint64, n int32, isDynamic bool) *harness {
	t.Helper()
	h := newHarness(seed)
	var voters []Voter
	for id := int32(1); id <= n; id++ {
		v := Voter{Replica: Replica{ID: id}}
		if isDynamic {
			v.Dir, v.MaxVersion = dirOf(id), 1
		}
		voters = append(voters, v)
	}
	set, err := NewVoterSet(voters)
	if err != nil {
		t.Fatal(err)
	}
	for id := int32(1); id <= n; id++ {
		if isDynamic {
			bootstrap := []Control{{Offset: -1, Version: new(int16(1))}, {Offset: -1, Voters: &set}}
			h.add(id, dirOf(id), VoterSet{}, bootstrap)
		} else {
			h.add(id, dirOf(id), set, nil)
		}
	}
	return h
}

func (h *harness) startEach(nodes ...*node) {
	for _, n := range nodes {
		h.start(n.id)
	}
}

func (h *harness) isolate(n *node) {
	for _, id := range h.ids() {
		h.cut[[2]int32{n.id, id}], h.cut[[2]int32{id, n.id}] = true, true
	}
}

// findLeader returns the running leader of the latest epoch, or nil.
func (h *harness) findLeader() (leader *node) {
	for _, n := range h.nodes {
		if n.core == nil || n.core.Role() != Leader {
			continue
		}
		if leader == nil || n.core.State().Epoch > leader.core.State().Epoch {
			leader = n
		}
	}
	return leader
}

// awaitLeader returns at the moment of an election, with the other nodes by id.
func (h *harness) awaitLeader(t *testing.T, limitMs int64) (leader *node, others []*node) {
	t.Helper()
	for end := h.now + limitMs; h.findLeader() == nil; h.run(1, 0) {
		if h.now > end {
			t.Fatalf("no leader after %d ms\n%s", limitMs, tail(h.out.String(), 2000))
		}
	}
	leader = h.findLeader()
	for _, id := range h.ids() {
		if id != leader.id {
			others = append(others, h.nodes[id])
		}
	}
	return leader, others
}

// commit requires a leader to commit a record. The harness panics if that replaces a committed one.
func (h *harness) commit(t *testing.T) {
	t.Helper()
	leader, _ := h.awaitLeader(t, 10_000)
	h.propose(leader, 1)
	h.run(100, 0)
	if hw := leader.core.HighWatermark(); hw != int64(len(leader.log)) {
		t.Fatalf("%d of %d records are committed\n%s", hw, len(leader.log), tail(h.out.String(), 2000))
	}
}

func (h *harness) wantNoElection(t *testing.T) {
	t.Helper()
	before := len(h.leaders)
	h.run(30_000, 0)
	if len(h.leaders) > before {
		t.Fatalf("a leader was elected\n%s", tail(h.out.String(), 2000))
	}
}

func wantAwaited(t *testing.T, n *node, ids ...int32) {
	t.Helper()
	if got := n.core.Awaited(); !slices.Equal(got, ids) {
		t.Errorf("node %d waits for %v, want %v", n.id, got, ids)
	}
}

// eachCluster runs a test on static and dynamic quorums of n voters that have committed a record.
func eachCluster(t *testing.T, n int32, test func(t *testing.T, h *harness, leader *node, others []*node)) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			h := newVoters(t, seed, n, seed%2 == 1)
			for _, id := range h.ids() {
				h.start(id)
			}
			h.commit(t)
			leader, others := h.awaitLeader(t, 0)
			test(t, h, leader, others)
		})
	}
}

func TestNewClusterNeedsAllVotersOnlyForItsFirstElection(t *testing.T) {
	for seed := range uint64(12) {
		h := newVoters(t, seed, 3, seed%2 == 1)
		h.start(1)
		h.start(2)
		h.wantNoElection(t)
		wantAwaited(t, h.nodes[1], 3)
		h.start(3)
		leader, others := h.awaitLeader(t, 300)
		h.crash(append(others, leader)[seed%3].id)
		h.run(6000, 0)
		h.commit(t)
	}
}

func TestNewVotersRememberThatTheyHaveMet(t *testing.T) {
	h := newVoters(t, 1, 3, false)
	h.startEach(h.nodes[1], h.nodes[2], h.nodes[3])
	h.run(10, 0)
	for _, id := range h.ids() {
		h.crash(id)
	}
	h.startEach(h.nodes[1], h.nodes[2])
	h.commit(t)
}

// weir restore and weir adopt give each voter the same records, and no quorum state.
func TestVotersThatBeginWithRecordsElectALeader(t *testing.T) {
	for n := int32(1); n <= 5; n++ {
		h := newVoters(t, 1, n, false)
		for _, id := range h.ids() {
			h.nodes[id].log = []entryOnDisk{{epoch: 7, kind: 'd'}}
			h.start(id)
		}
		h.awaitLeader(t, 2100)
		h.commit(t)
	}
}

func TestEmptiedVoterElectsNoOutdatedOne(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, leader *node, others []*node) {
		emptied, outdated := others[0], others[1]
		h.crash(outdated.id)
		h.commit(t)
		h.crash(leader.id)
		h.wipe(emptied.id)
		h.startEach(emptied, outdated)
		h.wantNoElection(t)
		wantAwaited(t, emptied, leader.id)

		// It is not enough to have heard the voter with the best log.
		h.start(leader.id)
		h.run(100, 0)
		h.crash(leader.id)
		h.wantNoElection(t)

		h.start(leader.id)
		h.commit(t)
	})
}

func TestEmptiedVoterWithAPartOfTheLogStaysCautiousAfterARestart(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, leader *node, others []*node) {
		emptied, outdated := others[0], others[1]
		h.crash(outdated.id)
		h.commit(t)
		h.wipe(emptied.id)
		h.start(emptied.id)
		h.run(100, 0)
		h.crash(leader.id)
		h.crash(emptied.id)
		emptied.log = emptied.log[:len(outdated.log)]
		h.startEach(emptied, outdated)
		h.wantNoElection(t)
		h.start(leader.id)
		h.commit(t)
	})
}

func TestDeposedLeaderCommitsNothingWithAnEmptiedVoter(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, deposed *node, _ []*node) {
		paused := deposed.core
		deposed.core = nil
		for _, id := range h.ids() {
			if id != deposed.id {
				h.step(h.nodes[id], Refused{ID: deposed.id})
			}
		}
		h.commit(t)
		successor, others := h.awaitLeader(t, 0)
		emptied := others[1-slices.Index(others, deposed)]
		h.isolate(successor)
		h.wipe(emptied.id)
		h.start(emptied.id)
		deposed.core = paused
		before := paused.HighWatermark()
		h.propose(deposed, 5)
		h.run(1500, 0)
		if len(emptied.log) != len(deposed.log) || paused.HighWatermark() != before {
			t.Fatalf("the emptied voter has %d of %d records, and the high watermark went from %d to %d",
				len(emptied.log), len(deposed.log), before, paused.HighWatermark())
		}
		clear(h.cut)
		h.run(10_000, 0)
		h.commit(t)
	})
}

// respond gives the same response to each request that node 1 has sent.
func (h *harness) respond(body ResponseBody) {
	sent := h.net
	h.net = nil
	for _, p := range sent {
		h.step(h.nodes[1], Response{From: p.to, ID: p.id, Body: body})
	}
}

// newLoneVoter starts only node 1, and tells it the epoch and leader of the others.
func newLoneVoter(t *testing.T, isDynamic bool, others LeaderAndEpoch) (*harness, *node) {
	t.Helper()
	h := newVoters(t, 1, 3, isDynamic)
	h.start(1)
	h.respond(VoteResponse{Head: Head{Code: FencedLeaderEpoch, Leader: others}})
	return h, h.nodes[1]
}

func (h *harness) isGranted(n *node, q VoteRequest) bool {
	q.Voter = n.self
	n.ref++
	n.pending[n.ref] = packet{from: q.Candidate.ID}
	h.step(n, Request{From: q.Candidate.ID, Ref: n.ref, Body: q})
	return h.net[len(h.net)-1].resp.(VoteResponse).Granted
}

func TestEmptiedVoterDoesNotVoteInAnEpochThatAnotherHasReached(t *testing.T) {
	h, n := newLoneVoter(t, false, LeaderAndEpoch{ID: None, Epoch: 5})
	for id := int32(2); id <= 3; id++ {
		h.isGranted(n, VoteRequest{Epoch: 5, Candidate: Replica{ID: id}, PreVote: true})
	}
	if h.isGranted(n, VoteRequest{Epoch: 5, Candidate: Replica{ID: 2}}) {
		t.Error("it votes in epoch 5, in which it may have voted for node 3")
	}
	if !h.isGranted(n, VoteRequest{Epoch: 6, Candidate: Replica{ID: 2}}) {
		t.Error("it does not vote in epoch 6")
	}
}

func TestEmptiedVoterDoesNotTrustADelayedRequest(t *testing.T) {
	h, n := newLoneVoter(t, false, LeaderAndEpoch{ID: None, Epoch: 5})
	last := Position{Offset: 9, Epoch: 4}
	for _, epoch := range []int32{4, 5} {
		h.isGranted(n, VoteRequest{Epoch: epoch, Candidate: Replica{ID: 3}, Last: last, PreVote: true})
		got := h.isGranted(n, VoteRequest{Epoch: 5, Candidate: Replica{ID: 2}, Last: last, PreVote: true})
		if got != (epoch == 5) {
			t.Errorf("after node 3 has told its log in epoch %d, the pre-vote is granted: %t", epoch, got)
		}
	}
}

func TestNewVoterHearsThoseThatAskIt(t *testing.T) {
	h := newVoters(t, 1, 3, false)
	h.start(1)
	h.isGranted(h.nodes[1], VoteRequest{Candidate: Replica{ID: 2}, PreVote: true})
	wantAwaited(t, h.nodes[1], 3)
}

func TestControllerStoresItsStateOnlyAfterTheLog(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, _ *node, others []*node) {
		h.wipe(others[0].id)
		h.add(4, dirOf(4), others[0].static, nil)
		joiners := []*node{others[0], h.nodes[4]}
		h.hold = true
		h.startEach(joiners...)
		h.run(300, 0)
		for _, n := range joiners {
			if len(n.log) == 0 || n.state != nil {
				t.Errorf("node %d has %d unflushed records, and the state %+v", n.id, len(n.log), n.state)
			}
		}
		h.hold = false
		for _, n := range joiners {
			h.flush(n)
		}
		h.run(300, 0)
		for _, n := range joiners {
			if n.state == nil {
				t.Errorf("node %d has not joined", n.id)
			}
		}
	})
}

func TestEmptiedVoterAcknowledgesNothingWhileTheVotersMayYetChange(t *testing.T) {
	leader := LeaderAndEpoch{ID: 2, Epoch: 5}
	h, _ := newLoneVoter(t, true, leader)
	for i, want := range []int32{None, 1} {
		records := encode([]entryOnDisk{{epoch: 5, kind: 'd'}})
		h.respond(FetchResponse{Head: Head{Leader: leader}, HighWatermark: 2, Records: records})
		if got := h.net[0].req.(FetchRequest).Replica.ID; got != want {
			t.Errorf("with %d of 2 records it fetches as node %d", i+1, got)
		}
	}
}

func TestEmptiedVoterRejoinsAtOnceBesideHealthyOnes(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, leader *node, others []*node) {
		h.wipe(others[0].id)
		h.start(others[0].id)
		h.run(100, 0)
		h.crash(leader.id)
		h.crash(others[0].id)
		h.start(others[0].id)
		h.commit(t)
	})
}

func TestBestLogWinsAmongEmptiedVoters(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, leader *node, others []*node) {
		h.crash(others[0].id)
		h.wipe(others[1].id)
		h.wipe(leader.id)
		h.startEach(leader, others[1])
		h.wantNoElection(t)
		h.start(others[0].id)
		if winner, _ := h.awaitLeader(t, 8000); winner != others[0] {
			t.Errorf("node %d leads, but only node %d has records", winner.id, others[0].id)
		}
		h.commit(t)
	})
}

func TestEmptyReplacementEndsTheWait(t *testing.T) {
	eachCluster(t, 3, func(t *testing.T, h *harness, leader *node, others []*node) {
		h.wipe(others[0].id)
		h.start(others[0].id)
		h.run(2, 0) // it hears the leader, and gets no record
		h.wipe(leader.id)
		h.wantNoElection(t)
		h.start(leader.id)
		h.commit(t)
	})
}

func TestEmptiedVoterFollowsWhileAnotherIsDown(t *testing.T) {
	eachCluster(t, 5, func(t *testing.T, h *harness, leader *node, others []*node) {
		emptied := others[0]
		h.crash(others[1].id)
		h.wipe(emptied.id)
		h.start(emptied.id)
		h.commit(t)
		if got := emptied.core.HighWatermark(); got != leader.core.HighWatermark() {
			t.Errorf("its high watermark is %d, the leader's %d", got, leader.core.HighWatermark())
		}
		wantAwaited(t, emptied, others[1].id)
	})
}

func TestNewControllerReplacesADeadVoter(t *testing.T) {
	h := newVoters(t, 1, 3, true)
	h.startEach(h.nodes[1], h.nodes[2], h.nodes[3])
	h.commit(t)
	leader, others := h.awaitLeader(t, 0)
	h.crash(others[0].id)
	h.add(4, dirOf(4), VoterSet{}, nil)
	h.start(4)
	h.run(1000, 0)
	leader.ref++
	leader.pending[leader.ref] = packet{}
	added := Voter{Replica: h.nodes[4].self, MaxVersion: 1}
	h.step(leader, Request{Ref: leader.ref, Body: AddVoterRequest{Voter: added}})
	if set, _ := leader.core.Voters(); set.Len() != 4 {
		t.Fatalf("the voters are %s", set)
	}
	h.commit(t)
}

// A dynamic voter whose metadata folder was moved away keeps its directory id, and knows no voters.
func TestVoterWithoutItsVoterSetElectsNobody(t *testing.T) {
	h := newVoters(t, 1, 3, true)
	h.startEach(h.nodes[1], h.nodes[2], h.nodes[3])
	h.commit(t)
	leader, others := h.awaitLeader(t, 0)
	h.crash(others[1].id)
	h.commit(t)
	h.crash(leader.id)
	h.wipe(others[0].id)
	others[0].boot = nil
	h.startEach(others...)
	h.wantNoElection(t)
	h.start(leader.id)
	h.commit(t)
	h.run(1000, 0)
	h.crash(leader.id)
	h.commit(t)
}

func TestStandaloneControllerFoundsOnlyAClusterThatDoesNotExist(t *testing.T) {
	for _, hasLeader := range []bool{true, false} {
		h := newVoters(t, 1, 3, true)
		h.startEach(h.nodes[1], h.nodes[2], h.nodes[3])
		h.commit(t)
		leader, others := h.awaitLeader(t, 0)
		emptied := others[0]
		h.wipe(emptied.id)
		if !hasLeader {
			h.crash(leader.id)
		}
		emptied.self.Dir = dirOf(9)
		own, err := NewVoterSet([]Voter{{Replica: emptied.self, MaxVersion: 1}})
		if err != nil {
			t.Fatal(err)
		}
		emptied.boot = []Control{emptied.boot[0], {Offset: -1, Voters: &own}}
		emptied.seeds = 20 // the harness chooses among the servers at random
		h.start(emptied.id)
		h.wantNoElection(t)
		if !hasLeader {
			h.start(leader.id)
		}
		h.commit(t)
		h.crash(emptied.id)
		h.start(emptied.id)
		h.wantNoElection(t)
		if !h.sameLogs() {
			t.Error("it has not copied the log")
		}
	}

	h := newVoters(t, 1, 1, true)
	h.nodes[1].seeds = 2
	for id := int32(2); id <= 3; id++ {
		h.add(id, dirOf(id), VoterSet{}, nil)
	}
	h.startEach(h.nodes[1], h.nodes[2]) // one server is new too, and one is down
	h.awaitLeader(t, 50)
}

func TestEmptiedVoterJoinsOnlyWhenTheCommittedRecordsAreFlushed(t *testing.T) {
	leader := LeaderAndEpoch{ID: 2, Epoch: 5}
	h, n := newLoneVoter(t, false, leader)
	h.hold = true
	for range 2 { // the first fetch was sent before the other voter had responded
		h.flush(n)
		records := encode([]entryOnDisk{{epoch: 5, kind: 'd'}})
		h.respond(FetchResponse{Head: Head{Leader: leader}, HighWatermark: 2, Records: records})
	}
	if n.state != nil {
		t.Error("it has joined with a record that a power cut would remove")
	}
	h.flush(n)
	if n.state == nil {
		t.Error("it has not joined")
	}
}

func TestEmptiedVoterAwaitsARecordOfEachNewLeader(t *testing.T) {
	leader := LeaderAndEpoch{ID: 2, Epoch: 5}
	h, _ := newLoneVoter(t, true, leader)
	records := encode([]entryOnDisk{{epoch: 5, kind: 'd'}, {epoch: 5, kind: 'd'}})
	h.respond(FetchResponse{Head: Head{Leader: leader}, HighWatermark: 2, Records: records})
	leader = LeaderAndEpoch{ID: 3, Epoch: 6}
	h.respond(FetchResponse{Head: Head{Code: FencedLeaderEpoch, Leader: leader}})
	for _, next := range []struct {
		epoch, wantID int32
	}{{5, None}, {6, 1}} { // epoch 5 may have committed other voters beyond the stale high watermark
		records := encode([]entryOnDisk{{epoch: next.epoch, kind: 'd'}})
		h.respond(FetchResponse{Head: Head{Leader: leader}, HighWatermark: 1, Records: records})
		if got := h.net[0].req.(FetchRequest).Replica.ID; got != next.wantID {
			t.Errorf("after a record of epoch %d it fetches as node %d", next.epoch, got)
		}
	}
}

// Until the leader has taken a new offset for this voter, it may commit more with the one from before the loss.
func TestEmptiedVoterTrustsAHighWatermarkOnlyOnceItsOffsetIsReplaced(t *testing.T) {
	leader := LeaderAndEpoch{ID: 2, Epoch: 5}
	for name, refusal := range map[string]FetchResponse{
		"diverging": {Head: Head{Leader: leader}, HighWatermark: 1, Diverging: &Position{Offset: 1, Epoch: 5}},
		"snapshot":  {Head: Head{Leader: leader}, HighWatermark: 1, Snapshot: &Position{Offset: 1, Epoch: 5}},
	} {
		t.Run(name, func(t *testing.T) {
			h, n := newLoneVoter(t, false, leader)
			respond := func(wantID int32, r FetchResponse, wantAwaiting ...int32) {
				t.Helper()
				if got := h.net[0].req.(FetchRequest).Replica.ID; got != wantID {
					t.Fatalf("it fetches as node %d, want %d", got, wantID)
				}
				h.respond(r)
				wantAwaited(t, n, wantAwaiting...)
			}
			records := encode([]entryOnDisk{{epoch: 5, kind: 'd'}})
			respond(None, FetchResponse{Head: Head{Leader: leader}, HighWatermark: 1, Records: records}, 2, 3)
			respond(1, refusal, 2, 3)
			h.run(h.t.RetryMs, 0)
			respond(1, FetchResponse{Head: Head{Leader: leader}, HighWatermark: 1})
		})
	}
}

func TestNewVoterHearsOnlyResponsesThatComeFromTheVoter(t *testing.T) {
	for code, wantIDs := range map[Code][]int32{
		OK: nil, UnsupportedVersion: nil, BrokerNotAvailable: {2, 3}, InvalidVoterKey: {2, 3},
	} {
		h := newVoters(t, 1, 3, true)
		h.start(1)
		h.respond(VoteResponse{Head: Head{Code: code, Leader: LeaderAndEpoch{ID: None}}})
		wantAwaited(t, h.nodes[1], wantIDs...)
	}
}
