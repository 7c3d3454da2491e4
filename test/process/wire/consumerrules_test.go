package wire

import (
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerRuleCases check the less common rules of internal/node/coordinator/group/consumer.
func consumerRuleCases() []testCase {
	const unassigned = "Apache Kafka leaves partitions without a consumer"
	return []testCase{
		{name: "consumer-unsubscribe", run: consumerUnsubscribe},
		{name: "consumer-replace", run: consumerReplace, differs: "a holder can join again, as in Kafka 4.4.1"},
		{name: "consumer-classic-errors", run: consumerClassicErrors},
		{name: "consumer-upgrade-errors", run: consumerUpgradeErrors},
		{name: "consumer-downgrade-stale", run: consumerDowngradeStale},
		{name: "consumer-timeouts", run: consumerTimeouts},
		{name: "consumer-empty-pattern", run: consumerEmptyPattern, slow: true, differs: unassigned},
		{name: "consumer-no-topics", run: consumerNoTopics, differs: unassigned},
		{name: "consumer-instance-change", run: consumerInstanceChange, differs: unassigned},
		{name: "consumer-upgrade-rebalancing", run: consumerUpgradeRebalancing, differs: unassigned},
		{name: "consumer-downgrade-waiting", run: consumerDowngradeWaiting, differs: unassigned},
		{name: "consumer-protocol-twice", run: consumerProtocolTwice, differs: "Apache Kafka counts the member twice"},
	}
}

func withInstance(q *kmsg.ConsumerGroupHeartbeatRequest, instance string) *kmsg.ConsumerGroupHeartbeatRequest {
	q.InstanceID = &instance
	return q
}

func withTopics(q *kmsg.ConsumerGroupHeartbeatRequest, topics ...string) *kmsg.ConsumerGroupHeartbeatRequest {
	q.SubscribedTopicNames = append([]string{}, topics...)
	return q
}

func withPattern(q *kmsg.ConsumerGroupHeartbeatRequest, literal string) *kmsg.ConsumerGroupHeartbeatRequest {
	q.SubscribedTopicRegex = ptr(regexp.QuoteMeta(literal))
	return q
}

func (s *session) describeConsumers(g string) kmsg.ConsumerGroupDescribeResponseGroup {
	s.Helper()
	q := kmsg.NewPtrConsumerGroupDescribeRequest()
	q.Groups = []string{g}
	return s.ask(q, 1).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
}

func consumerUnsubscribe(s *session) {
	t, u := s.topic("t"), s.topic("u")
	id := s.create(t, 2)
	s.create(u, 1)
	g := s.consumerGroup("g")
	s.beats("join", entering(g, "a", t, u), 1)
	s.beats("drop a topic", withTopics(beat(g, "a", 2), t), 1)
	s.beats("add a topic while revoking", withTopics(beat(g, "a", 2), t, "missing"), 1)
	s.beats("drop all while revoking", withTopics(beat(g, "a", 2)), 1)
	s.beats("subscribe again while revoking", withTopics(beat(g, "a", 2), t), 1)
	s.beats("confirm", owning(g, "a", 2, id), 1)
	s.beats("drop a topic that is already released", withTopics(owning(g, "a", 6, id)), 1)
	s.beats("an unresolved pattern", withPattern(beat(g, "a", 7), t), 1)
	s.eventually("the pattern is resolved", func() bool { return s.groupEpoch(g) == 8 })
	s.beats("resolved", beat(g, "a", 7), 1)
	s.beats("drop the pattern", withPattern(beat(g, "a", 8), ""), 1)
	s.hiding("batch").groupRecords(s.partitionOf(g), g)
}

func consumerReplace(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g := s.consumerGroup("g")
	s.beats("join", withInstance(entering(g, "a", t), "i"), 1)
	s.beats("rejoin without leaving", withInstance(entering(g, "a", t), "i"), 1)
	s.beats("leave temporarily", withInstance(beat(g, "a", -2), "i"), 1)
	s.beats("heartbeat while away", withInstance(beat(g, "a", 2), "i"), 1)
	s.beats("return under the same id", withInstance(entering(g, "a", t), "i"), 1)
	s.beats("leave temporarily", withInstance(beat(g, "a", -2), "i"), 1)
	s.beats("new id, new epoch, same target", withInstance(entering(g, "b", t, "missing"), "i"), 1)
	q := beat(g, "b", 3)
	q.ServerAssignor, q.RackID = ptr("range"), ptr("r")
	s.beats("another assignor starts an epoch", q, 1)
	s.groupRecords(s.partitionOf(g), g)
}

func consumerClassicErrors(s *session) {
	t := s.topic("t")
	id := s.create(t, 2)
	g, p := s.consumerGroup("g"), protocol{"range", owner(t)}
	s.ask(withInstance(entering(g, "a", t), "i"), 1)
	s.joins("unreadable subscription", joinGroup(g, "c", protocol{"range", []byte{0}}))
	s.joins("unknown instance", staticJoin(g, "c", "j", p))
	s.joins("another member's instance", staticJoin(g, "c", "i", p))
	s.joins("an id of its own choice", joinGroup(g, "c", p))
	s.do("wrong generation", syncGroup(g, 2, "c"), 5)
	s.do("wrong generation", heartbeat(g, 4, "c"), 4)
	for _, instance := range []string{"i", "j"} {
		q := heartbeat(g, 3, "c")
		q.InstanceID = &instance
		s.do("instance "+instance, q, 4)
	}
	s.do("its partition is held", heartbeat(g, 3, "c"), 4)
	s.ask(owning(g, "a", 2, id), 1)
	s.do("its partition is free", heartbeat(g, 3, "c"), 4)
	s.do("wrong instances", leaveGroup(g, leaver{"c", "i"}, leaver{"c", "j"}), 5)
	s.do("by instance, and twice by id", leaveGroup(g, leaver{"", "i"}, leaver{"c", ""}, leaver{"c", ""}), 5)
	s.described("empty", 1, g)
}

func consumerUpgradeErrors(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	custom := kmsg.ConsumerMemberAssignment{UserData: []byte("x")}
	for _, c := range []struct{ name, protocolType, assignment string }{
		{"connect", "connect", assigned(t, 0)},
		{"short", "consumer", "x"},
		{"user-data", "consumer", string(custom.AppendTo(nil))},
	} {
		g := s.consumerGroup(c.name)
		join := joinGroup(g, "", protocol{"range", owner(t)})
		join.ProtocolType = c.protocolType
		a, n := s.newMember(join, 9)
		sync := syncGroup(g, n, a, a, c.assignment)
		sync.ProtocolType = &c.protocolType
		s.ask(sync, 5)
		s.beats(c.name, entering(g, "new", t), 1)
	}
}

func consumerDowngradeStale(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g := s.consumerGroup("g")
	s.ask(withInstance(withPattern(entering(g, "a"), t), "i"), 1)
	s.eventually("the pattern is resolved", func() bool { return s.groupEpoch(g) == 2 })
	s.ask(beat(g, "a", 1), 1)
	s.joins("replaced with another subscription", staticJoin(g, "", "i", protocol{"range", owner(t)}))
	s.list("rebalancing", listGroups(nil, nil), 5)
	s.hiding("batch").groupRecords(s.partitionOf(g), g)
}

func consumerTimeouts(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g := s.consumerGroup("g")
	removed := func() bool { return len(s.describeConsumers(g).Members) == 1 }
	q := entering(g, "a", t)
	q.RebalanceTimeoutMillis = 50
	s.ask(q, 1)
	s.ask(entering(g, "b", t), 1)
	s.beats("never revokes", beat(g, "a", 2), 1)
	s.eventually("a is removed", removed)
	join := joinGroup(g, "c", protocol{"range", owner(t)})
	join.RebalanceTimeoutMillis = 50
	s.joins("never syncs", join)
	s.eventually("c is removed", removed)
	s.hiding("batch").groupRecords(s.partitionOf(g), g)
}

func consumerEmptyPattern(s *session) {
	t := s.topic("t")
	id := s.create(t, 2)
	g := s.consumerGroup("g")
	s.ask(withPattern(entering(g, "a"), t), 1)
	s.eventually("the pattern is resolved", func() bool { return s.groupEpoch(g) == 2 })
	s.ask(withPattern(entering(g, "b"), t), 1)
	s.ask(beat(g, "a", 1), 1)
	s.beats("a pattern that matches nothing", withPattern(owning(g, "b", 3, id), "missing"), 1)
	end := s.logEnd("__consumer_offsets", s.partitionOf(g))
	s.eventually("the new pattern is resolved", func() bool {
		s.ask(owning(g, "a", 3, id), 1)
		r := s.ask(fetch(0, 1, part{topic: "__consumer_offsets", n: s.partitionOf(g), offset: end}), 12).(*kmsg.FetchResponse)
		return strings.Contains(string(r.Topics[0].Partitions[0].RecordBatches), g) // other cases write to this partition too
	})
	s.ask(owning(g, "a", 3, id), 1)
	s.ask(owning(g, "b", 3, id), 1)
	s.described("a is the only subscriber", 1, g)
}

func consumerInstanceChange(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g := s.consumerGroup("g")
	s.ask(entering(g, "a", t), 1)
	s.ask(entering(g, "b", t), 1)
	s.beats("a member becomes static", withInstance(entering(g, "a", t), "i"), 1)
	s.ask(withInstance(beat(g, "a", -2), "i"), 1)
	s.beats("another member claims the instance", withInstance(entering(g, "b", t), "i"), 1)
	s.described("afterwards", 1, g)
}

func consumerUpgradeRebalancing(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g := s.consumerGroup("g")
	s.newMember(staticJoin(g, "", "i", protocol{"range", owner(t)}), 9)
	s.beats("replaces a leader that has not assigned", withInstance(entering(g, "a", t), "i"), 1)
	s.described("afterwards", 1, g)
}

func consumerDowngradeWaiting(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g, p := s.consumerGroup("g"), protocol{"range", owner(t)}
	s.ask(withInstance(entering(g, "a", t), "i"), 1)
	s.ask(joinGroup(g, "c", p), 9)
	s.do("c waits for its partition", syncGroup(g, 3, "c"), 5)
	s.joins("downgrade", staticJoin(g, "", "i", p))
	s.do("c must rejoin to get it", heartbeat(g, 3, "c"), 4)
}

func consumerProtocolTwice(s *session) {
	g, p := s.consumerGroup("g"), protocol{"range", owner("missing")}
	s.ask(entering(g, "a", "missing"), 1)
	s.joins("join", joinGroup(g, "c", p, p))
	s.joins("rejoin", joinGroup(g, "c", p, p))
}

func consumerNoTopics(s *session) {
	t := s.topic("t")
	s.create(t, 2)
	g := s.consumerGroup("g")
	s.ask(entering(g, "a", t), 1)
	s.ask(entering(g, "b", t), 1)
	s.ask(beat(g, "b", -1), 1)
	s.beats("joins without topics while a target is due", entering(g, "c"), 1)
	s.described("a is the only subscriber", 1, g)
}
