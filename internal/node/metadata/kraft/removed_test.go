package kraft

import (
	"slices"
	"testing"
)

// removeUnnoticed removes a follower of three voters, and loses the responses that would tell it so.
func removeUnnoticed(t *testing.T) (h *harness, leader, removed *node) {
	h = newHarness(1)
	h.startDynamic(t, 3, 3)
	leader = h.requireProgress(t)
	removed = h.nodes[leader.id%3+1]
	h.cut[[2]int32{leader.id, removed.id}] = true
	h.toggleVoter(leader, removed)
	h.run(100, 0)
	if leader.core.set.Has(removed.self) || !removed.core.isVoter() {
		t.Fatalf("the leader has the voters %s, the removed node %s", leader.core.set, removed.core.set)
	}
	return h, leader, removed
}

func TestRemovedVoterReturnsToALeaderThatItTookForDead(t *testing.T) {
	for name, suspect := range map[string]func(LeaderAndEpoch) []Event{
		"a refused connection": func(l LeaderAndEpoch) []Event { return []Event{Refused{ID: l.ID}} },
		"a withdrawn verdict": func(l LeaderAndEpoch) []Event {
			return []Event{Silence{Leader: l, Silent: true}, Silence{Leader: l}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, leader, removed := removeUnnoticed(t)
			for _, ev := range suspect(LeaderAndEpoch{ID: leader.id, Epoch: leader.core.State().Epoch}) {
				h.step(removed, ev)
			}
			h.run(200, 0)
			clear(h.cut)
			h.requireProgress(t)
		})
	}
}

// The node has no address for a leader that its log does not list. No voter responds to it.
func TestVoterAsksABootstrapServerForAnUnlistedLeader(t *testing.T) {
	const unlisted = 9
	for name, x := range map[string]struct{ isHurried, isIncomplete bool }{
		"its round times out":              {},
		"its hurried round times out":      {isHurried: true},
		"it rejects itself":                {isIncomplete: true},
		"it is hurried and rejects itself": {isHurried: true, isIncomplete: true},
	} {
		h := newHarness(1)
		h.startDynamic(t, 2, 2)
		n := h.nodes[1]
		state := QuorumState{Epoch: n.core.State().Epoch + 1, Leader: unlisted, Voted: Replica{ID: None}}
		o := Options{
			Self: n.self, Endpoints: n.endpoints, Timeouts: h.t, State: &state, Log: n.core.Log(),
			Members: n.core.members, Rand: dice{h.rnd},
		}
		if x.isIncomplete {
			o.Committed = Position{Offset: o.Log.End + 1, Epoch: state.Epoch}
		}
		c := New(o)
		if x.isHurried {
			c.Step(0, Refused{ID: unlisted})
		}
		asks := false
		for now := int64(0); now < 10*h.t.FetchMs && !asks; now += 10 {
			asks = slices.ContainsFunc(c.Step(now, Tick{}).Send, func(s Send) bool { return s.To == None })
		}
		if !asks {
			t.Errorf("%s: the voter is %s, and has asked no bootstrap server", name, c.Role())
		}
	}
}

func TestElectionIsQuickWhenALeaderDiesWhileRemovingItself(t *testing.T) {
	for seed := range uint64(30) {
		h := newHarness(seed + 1)
		h.startDynamic(t, 3, 3)
		leader := h.requireProgress(t)
		h.run(50, 0)
		ahead, behind := h.nodes[leader.id%3+1], h.nodes[(leader.id+1)%3+1]
		h.hold = true
		h.toggleVoter(leader, leader)
		h.run(10, 0)
		h.propose(leader, 1)
		h.flush(ahead)
		h.run(10, 0)
		if behind.core.set.Has(leader.self) || len(ahead.log) <= len(behind.log) {
			t.Fatalf("seed %d: the followers' logs have %d and %d records", seed, len(ahead.log), len(behind.log))
		}

		h.crash(leader.id)
		h.hold = false
		for _, n := range []*node{ahead, behind} {
			h.flush(n)
			h.step(n, Refused{ID: leader.id})
		}
		h.run(h.t.ElectionMs/2, 0)
		if role := ahead.core.Role(); role != Leader {
			t.Errorf("seed %d: the voter with the longest log is %s", seed, role)
		}
	}
}
