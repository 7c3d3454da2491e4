package wire

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupRuleCases cover the less common transitions of a classic group.
func groupRuleCases() []testCase {
	return []testCase{
		{name: "group-protocol-vote", run: protocolVote},
		{name: "group-changed-metadata", run: changedMetadata},
		{name: "group-protocol-twice", run: protocolTwice, differs: "Kafka fails with UNKNOWN_SERVER_ERROR"},
		{name: "group-static-absent", run: staticAbsent, slow: true},
		{
			name:    "group-static-longer-session",
			run:     staticLongerSession,
			slow:    true,
			differs: "Kafka applies the previous session timeout until the first heartbeat",
		},
	}
}

func offering(names ...string) []protocol {
	var out []protocol
	for _, name := range names {
		out = append(out, protocol{name, subscription(name)})
	}
	return out
}

func protocolVote(s *session) {
	g := s.group("g")
	leader := offering("own", "range", "sticky")
	a, _ := s.newMember(staticJoin(g, "", "a", leader...), 9)
	b := s.begin("second member", staticJoin(g, "", "b", offering("sticky", "range")...), 9)
	s.awaitState(g, "PreparingRebalance", 2)
	s.do("a protocol that only the leader supports", joinGroup(g, "", offering("own")...), 9)
	c := s.begin("third member", staticJoin(g, "", "c", offering("own", "sticky", "range")...), 9)
	s.awaitState(g, "PreparingRebalance", 3)
	s.do("the leader is outvoted", staticJoin(g, a, "a", leader...), 9)
	b.answered()
	c.answered()
}

func changedMetadata(s *session) {
	g := s.group("g")
	a, _ := s.alone(g)
	s.do("the only member switches to another protocol", joinGroup(g, a, offering("sticky")...), 9)
	b := s.memberID(g)
	rebalance := func(what, topic string) int32 {
		join := s.begin(what, joinGroup(g, b, protocol{"range", subscription(topic)}), 9)
		s.awaitState(g, "PreparingRebalance", 2)
		s.do("the leader rejoins", joinGroup(g, a), 9)
		return join.answered().(*kmsg.JoinGroupResponse).Generation
	}
	rebalance("a follower joins", "u")
	n := rebalance("it changes its metadata before the assignment", "v")
	s.do("the old assignment is cleared", describeGroups(g), 6)
	s.do("the leader omits the follower", syncGroup(g, n, a, a, "first", a, "last"), 5)
	s.do("the follower's assignment", syncGroup(g, n, b), 5)
	rebalance("it changes its metadata in a stable group", "w")
}

func protocolTwice(s *session) {
	g := s.group("g")
	a, _ := s.alone(g)
	s.do("a protocol is listed twice", joinGroup(g, a, offering("range", "range")...), 9)
}

func staticAbsent(s *session) {
	g := s.group("g")
	first, second := staticJoin(g, "", "a"), staticJoin(g, "", "b")
	first.RebalanceTimeoutMillis, second.RebalanceTimeoutMillis = 3000, 3000
	a, n := s.newMember(first, 9)
	s.ask(syncGroup(g, n, a, a, "all"), 5)
	b := s.do("the absent leader stays a member", second, 9).(*kmsg.JoinGroupResponse)
	s.do("the new leader assigns", syncGroup(g, b.Generation, b.MemberID, a, "a", b.MemberID, "b"), 5)
	s.do("the absent member's heartbeat", heartbeat(g, n, a), 4)
	s.awaitState(g, "PreparingRebalance", 1)
	s.do("the sync deadline has removed it", heartbeat(g, n, a), 4)
}

func staticLongerSession(s *session) {
	g := s.group("g")
	short := staticJoin(g, "", "a")
	short.SessionTimeoutMillis = 2000
	a, n := s.newMember(short, 9)
	s.ask(syncGroup(g, n, a, a, "all"), 5)
	a, n = s.newMember(staticJoin(g, "", "a"), 9)
	s.do("sync after a restart with a longer session", syncGroup(g, n, a), 5)
	time.Sleep(4 * time.Second) // the case is about a timer that must not fire
	s.do("heartbeat after the previous session timeout", heartbeat(g, n, a), 4)
}
