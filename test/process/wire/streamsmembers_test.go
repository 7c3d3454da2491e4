package wire

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The cases of what members of streams groups can do since Kafka 4.4.

func asInstance(instance string, q *streamsRequest) *streamsRequest {
	q.InstanceID = &instance
	return q
}

// stateful creates the topics of a subtopology with a store.
func (s *session) stateful(partitions int32) subtopology {
	t, log := s.topic("t"), s.topic("log")
	s.create(t, partitions)
	s.create(log, partitions)
	return subtopology{SubtopologyID: "0", SourceTopics: []string{t}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: log}}}
}

// offsetsAt lists the same offset for tasks of subtopology 0.
func offsetsAt(offset int64, partitions ...int32) []kmsg.TaskOffset {
	out := []kmsg.TaskOffset{}
	for _, p := range partitions {
		out = append(out, kmsg.TaskOffset{SubtopologyID: "0", Partition: p, Offset: offset})
	}
	return out
}

func streamsStatic(s *session) {
	t, g := s.topic("t"), s.streamsGroup("g")
	s.create(t, 1)
	s.hiding("EndpointInformationEpoch", "PartitionsByUserEndpoint")
	join := func(member, process string) *streamsRequest {
		q := asInstance("i", streamsJoin(g, member, reads(t)))
		q.ProcessID = &process
		return q
	}
	first := join("a", "p")
	first.RackID, first.ClientTags = new("rack"), []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "1"}}
	first.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "localhost", Port: 40_000}
	epoch := s.streams("a joins", first)
	s.streams("the instance is in use", join("b", "p"))
	s.streams("another member with its instance", asInstance("i", streamsBeat(g, "b", epoch)))
	s.streams("an unknown instance", asInstance("j", streamsBeat(g, "a", epoch)))
	s.streams("a greater epoch", asInstance("i", streamsBeat(g, "a", epoch+1)))
	s.streams("no instance", streamsBeat(g, "a", epoch))
	for _, leave := range []int32{-1, -2} {
		s.streams("another member leaves with its instance", asInstance("i", streamsBeat(g, "b", leave)))
		s.streams("an unknown instance leaves", asInstance("j", streamsBeat(g, "a", leave)))
	}
	commit := commitOf(g, epoch, "a", t, 0, 5)
	commit.InstanceID = new("j")
	s.do("a commit with an unknown instance", commit, 9)
	s.streams("a leaves for a while", asInstance("i", streamsBeat(g, "a", -2)))
	s.streamsDescribed("it keeps its task", g)
	s.streams("a heartbeat while it is away", asInstance("i", streamsBeat(g, "a", epoch)))
	s.do("a commit while it is away", commitOf(g, epoch, "a", t, 0, 5), 9)
	first.MemberID = "b"
	epoch = s.streams("b replaces a", first)
	s.streams("a is fenced", asInstance("i", streamsBeat(g, "a", epoch)))
	s.streams("b leaves for a while", asInstance("i", streamsBeat(g, "b", -2)))
	second := join("c", "q")
	epoch = s.streams("c replaces b in another process", second)
	s.streamsDescribed("c has the task", g)
	s.do("a commit with an earlier epoch", commitOf(g, epoch-1, "c", t, 0, 5), 9)
	s.ask(asInstance("i", streamsBeat(g, "c", -2)), 1)
	second.MemberID, second.RebalanceTimeoutMillis, second.UserEndpoint = "d", 5000, first.UserEndpoint
	s.streams("another timeout and endpoint start no epoch", second)
	s.streams("d leaves for good", asInstance("i", streamsBeat(g, "d", -1)))
	s.streamsRecords(g)
}

func streamsState(s *session) {
	store := s.stateful(2)
	g := s.streamsGroup("g", "streams.acceptable.recovery.lag", "5000000000", "streams.task.offset.interval.ms", "20000")
	report := func(q *streamsRequest, offsets, ends []kmsg.TaskOffset) *streamsRequest {
		q.TaskOffsets, q.TaskEndOffsets = offsets, ends
		return q
	}
	s.hiding("Topology")
	a := s.streams("a joins", streamsJoin(g, "a", store))
	s.streams("a reports its state", report(streamsBeat(g, "a", a), offsetsAt(7, 1, 0), offsetsAt(9, 1)))
	s.do("version 0", report(streamsBeat(g, "a", a), offsetsAt(8, 0, 1), nil), 0)
	s.streamsDescribed("the end offsets are unchanged", g)
	s.streams("a task twice", report(streamsBeat(g, "a", a), offsetsAt(1, 0, 0), nil))
	s.streams("a task twice among the end offsets", report(streamsBeat(g, "a", a), nil, offsetsAt(1, 1, 1)))
	s.streams("no end offsets", report(streamsBeat(g, "a", a), nil, offsetsAt(0)))
	s.streamsDescribed("the offsets are unchanged", g)
	warm := running(g, "a", a)
	warm.WarmupTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{0}}}
	s.streams("a warm-up task", warm)
	warm.WarmupTasks[0].Partitions[0] = 2
	s.streams("no such warm-up task", warm)
	s.streams("a joins again", streamsJoin(g, "a", store))
	s.streamsDescribed("after the second join", g)

	g = s.streamsGroup("cold")
	a = s.streams("a has both tasks", report(streamsJoin(g, "a", store), offsetsAt(9e6, 0, 1), offsetsAt(9e6, 0, 1)))
	s.streams("b is far behind, but gets no warm-up task", report(streamsJoin(g, "b", store), offsetsAt(1, 0, 1), offsetsAt(9e6, 0, 1)))
	res := s.ask(streamsBeat(g, "a", a), 1).(*kmsg.StreamsGroupHeartbeatResponse)
	s.note("a keeps %d task", len(res.ActiveTasks[0].Partitions))

	g = s.streamsGroup("restart", "streams.assignment.interval.ms", "15000")
	s.ask(streamsJoin(g, "a", store), 1)
	for _, m := range []struct {
		id      string
		offsets []kmsg.TaskOffset
	}{{"b", offsetsAt(5, 0, 1)}, {"c", offsetsAt(900, 1)}, {"d", offsetsAt(900, 0)}} {
		s.ask(report(streamsJoin(g, m.id, store), m.offsets, nil), 1)
	}
	s.ask(streamsBeat(g, "a", -1), 1)
	s.configureGroup(g, "streams.assignment.interval.ms", "0")
	s.ask(streamsJoin(g, "e", store), 1)
	members := s.ask(&kmsg.StreamsGroupDescribeRequest{Groups: []string{g}}, 1).(*kmsg.StreamsGroupDescribeResponse).Groups[0].Members
	slices.SortFunc(members, func(a, b kmsg.StreamsGroupDescribeResponseGroupMember) int {
		return cmp.Compare(a.MemberID, b.MemberID)
	})
	for _, m := range members {
		s.note("the target of %s is %v", m.MemberID, m.TargetAssignment)
	}
}

func streamsTags(s *session) {
	t, g := s.topic("t"), s.streamsGroup("g", "streams.rack.aware.assignment.tags", "zone,cluster,rack")
	s.create(t, 1)
	q := streamsJoin(g, "a", reads(t))
	q.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "rack", Value: "1"}, {Key: "other", Value: "1"}}
	epoch := s.streams("two tags are missing", q)
	s.do("version 0 does not know the status", streamsBeat(g, "a", epoch), 0)
	q = streamsBeat(g, "a", epoch)
	q.ShutdownApplication = true
	s.streams("with another status", q)
	s.configureGroup(g, "streams.rack.aware.assignment.tags", "rack")
	epoch = s.streams("other tags start an epoch", streamsBeat(g, "a", epoch))
	s.configureGroup(g, "streams.num.warmup.replicas", "5", "streams.acceptable.recovery.lag", "1", "streams.assignor.name", "sticky")
	s.streams("the other keys do not", streamsBeat(g, "a", epoch))
	s.streamsRecords(g)
}

func streamsDescriptions(s *session) {
	t, g := s.topic("t"), s.streamsGroup("g")
	s.create(t, 1)
	s.streams("join", streamsJoin(g, "a", reads(t)))
	s.do("a member's description", &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: g, MemberID: "a", TopologyEpoch: 1}, 0)
	s.do("no ids", &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{}, 0)
	s.hiding("Members", "Topology")
	for _, id := range []string{g, s.group("none"), ""} {
		s.do("with the description", &kmsg.StreamsGroupDescribeRequest{Groups: []string{id}, IncludeTopologyDescription: true}, 1)
	}
	s.do("version 0", &kmsg.StreamsGroupDescribeRequest{Groups: []string{g}}, 0)
}
