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

// The node has no address for a leader that its log does not list.
func TestVoterAsksABootstrapServerForAnUnlistedLeader(t *testing.T) {
	const unlisted = 9
	for _, isHurried := range []bool{false, true} {
		h := newHarness(1)
		h.startDynamic(t, 2, 2)
		n := h.nodes[1]
		state := QuorumState{Epoch: n.core.State().Epoch + 1, Leader: unlisted, Voted: Replica{ID: None}}
		c := New(Options{
			Self: n.self, Endpoints: n.endpoints, Timeouts: h.t, State: &state, Log: n.core.Log(),
			Members: n.core.members, Rand: dice{h.rnd},
			Committed: Position{Offset: n.core.Log().End + 1, Epoch: state.Epoch},
		})
		if isHurried {
			c.Step(0, Refused{ID: unlisted})
		}
		asks := false
		for now := int64(0); now < 10*h.t.FetchMs && !asks; now += 10 {
			asks = slices.ContainsFunc(c.Step(now, Tick{}).Send, func(s Send) bool { return s.To == None })
		}
		if !asks {
			t.Errorf("hurried %t: the voter is %s, and has asked no bootstrap server", isHurried, c.Role())
		}
	}
}
