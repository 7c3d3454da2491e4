package wire

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/groupruntime"
)

// streamsGroupCases are those of streams groups (KIP-1071). They avoid choices that the two assignors make differently.
func streamsGroupCases() []testCase {
	return []testCase{
		{name: "streams-errors", run: streamsErrors, differs: "another topology gets the error of Kafka 4.4.1"},
		{name: "streams-topologies", run: streamsTopologies},
		{name: "streams-life", run: streamsLife, differs: deletesGroupLast},
		{name: "streams-scale-out", run: streamsScaleOut},
		{name: "streams-delays", run: streamsDelays},
		{name: "streams-offsets", run: streamsOffsets, filled: true},
		{name: "streams-types", run: streamsTypes, filled: true, differs: deletesGroupLast},
		{
			name: "streams-static", run: streamsStatic, filled: true,
			differs: "a join removes the rack, as in Kafka 4.4.1",
		},
		{name: "streams-state", run: streamsState, differs: resendsTasks},
		{name: "streams-tags", run: streamsTags},
		{name: "streams-descriptions", run: streamsDescriptions},
	}
}

type (
	streamsRequest = kmsg.StreamsGroupHeartbeatRequest
	subtopology    = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	copartition    = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
)

// streamsGroup returns a group id without delays, and then with the given pairs of keys and values.
func (s *session) streamsGroup(suffix string, configs ...string) string {
	s.Helper()
	g := s.group(suffix)
	s.configureGroup(g, append([]string{"streams.initial.rebalance.delay.ms", "0", "streams.assignment.interval.ms", "0"}, configs...)...)
	return g
}

func (s *session) configureGroup(g string, configs ...string) {
	s.Helper()
	for pair := range slices.Chunk(configs, 2) {
		if r := s.ask(incremental(32, g, change{pair[0], 0, pair[1]}), 1).(*kmsg.IncrementalAlterConfigsResponse); r.Resources[0].ErrorCode != 0 {
			s.Fatalf("cannot configure %s: %d", g, r.Resources[0].ErrorCode)
		}
		s.eventually(g+" has its configuration", func() bool {
			res, ok := s.ask(describeConfigs(32, g, pair[0]), 4).(*kmsg.DescribeConfigsResponse)
			// Apache Kafka leaves some keys out until they are set.
			return ok && len(res.Resources[0].Configs) > 0 && str(res.Resources[0].Configs[0].Value) == pair[1]
		})
	}
	s.awaitNextUpdate()
}

func streamsBeat(group, member string, epoch int32) *streamsRequest {
	return &streamsRequest{Group: group, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
}

// running is a heartbeat that reports active tasks of subtopology 0.
func running(group, member string, epoch int32, partitions ...int32) *streamsRequest {
	q := streamsBeat(group, member, epoch)
	q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	if len(partitions) > 0 {
		q.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: partitions}}
	}
	return q
}

func streamsJoin(group, member string, parts ...subtopology) *streamsRequest {
	q := running(group, member, 0)
	q.RebalanceTimeoutMillis, q.ProcessID = 60_000, new("process-"+member)
	q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: 1, Subtopologies: parts}
	return q
}

func reads(topics ...string) subtopology {
	return subtopology{SubtopologyID: "0", SourceTopics: topics}
}

func (s *session) streams(what string, q *streamsRequest) int32 {
	s.Helper()
	return s.do(what, q, 1).(*kmsg.StreamsGroupHeartbeatResponse).MemberEpoch
}

// streamsUntil repeats a heartbeat until its response has tasks, and records that one.
func (s *session) streamsUntil(what string, q *streamsRequest) {
	s.Helper()
	var res *kmsg.StreamsGroupHeartbeatResponse
	s.eventually(what, func() bool {
		res = s.ask(q, 1).(*kmsg.StreamsGroupHeartbeatResponse)
		return res.ActiveTasks != nil
	})
	s.show(what, res)
}

func (s *session) streamsDescribed(what string, groups ...string) {
	s.Helper()
	r := s.ask(&kmsg.StreamsGroupDescribeRequest{Groups: groups, IncludeAuthorizedOperations: true}, 1).(*kmsg.StreamsGroupDescribeResponse)
	slices.SortFunc(r.Groups, func(a, b kmsg.StreamsGroupDescribeResponseGroup) int { return cmp.Compare(a.Group, b.Group) })
	for _, g := range r.Groups {
		slices.SortFunc(g.Members, func(a, b kmsg.StreamsGroupDescribeResponseGroupMember) int {
			return cmp.Compare(a.MemberID, b.MemberID)
		})
	}
	s.hiding("Assignment", "TargetAssignment").show(what, r)
	for _, g := range r.Groups {
		for _, m := range g.Members {
			s.note("  %s has %v; its target is %v", m.MemberID, m.Assignment, m.TargetAssignment)
		}
	}
}

// streamsRecords notes a group's records, except its offsets.
func (s *session) streamsRecords(id string) {
	s.Helper()
	res := s.ask(fetch(0, 1, part{topic: groupruntime.OffsetsTopic, n: s.partitionOf(id)}), 12).(*kmsg.FetchResponse)
	check := func(err error) {
		if err != nil {
			s.Fatal(err)
		}
	}
	for raw := res.Topics[0].Partitions[0].RecordBatches; len(raw) > 0; {
		e, rest, err := batch.NextEntry(raw)
		check(err)
		raw = rest
		if b, ok := e.Batch(); ok && b.IsTransactional() {
			continue
		}
		for rec, err := range e.Records(new(batch.Buffers)) {
			check(err)
			r, err := group.ParseRecord(-1, rec.Key, rec.Value)
			check(err)
			if r.Group != nil && r.Group.ID == id {
				s.note("classic record, tombstone: %t", r.Group.Value == nil)
			}
			if r.Streams == nil || r.Streams.Group != id {
				continue
			}
			switch v := r.Streams.Value.(type) {
			case *records.StreamsGroupMetadataValue:
				if v.MetadataHash != 0 {
					v.MetadataHash = 1 // it depends on topic ids
				}
			case *records.StreamsGroupTargetAssignmentMetadataValue:
				v.AssignmentTimestamp = min(v.AssignmentTimestamp, 1)
			}
			text, err := json.Marshal(r.Streams.Value)
			check(err)
			s.note("record %d %q %s", r.Streams.Kind, r.Streams.Member, strings.ReplaceAll(string(text), `,"UnknownTags":null`, ""))
		}
	}
}

func streamsErrors(s *session) {
	t, g := s.topic("t"), s.streamsGroup("g")
	s.create(t, 2)
	tasks := []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{0}}}
	for _, c := range []struct {
		what string
		edit func(q *streamsRequest)
	}{
		{"no member id", func(q *streamsRequest) { q.MemberID = " " }},
		{"no group id", func(q *streamsRequest) { q.Group = "" }},
		{"an empty rack", func(q *streamsRequest) { q.RackID = new("") }},
		{"an empty instance id", func(q *streamsRequest) { q.InstanceID = new("") }},
		{"no rebalance timeout", func(q *streamsRequest) { q.RebalanceTimeoutMillis = -1 }},
		{"active tasks", func(q *streamsRequest) { q.ActiveTasks = tasks }},
		{"null active tasks", func(q *streamsRequest) { q.ActiveTasks = nil }},
		{"standby tasks", func(q *streamsRequest) { q.StandbyTasks = tasks }},
		{"warm-up tasks", func(q *streamsRequest) { q.WarmupTasks = tasks }},
		{"null warm-up tasks", func(q *streamsRequest) { q.WarmupTasks = nil }},
		{"no topology", func(q *streamsRequest) { q.Topology = nil }},
		{"a pattern", func(q *streamsRequest) { q.Topology.Subtopologies[0].SourceTopicRegex = []string{"t.*"} }},
		{"a topology after the join", func(q *streamsRequest) { q.MemberEpoch = 1 }},
		{"one null list", func(q *streamsRequest) { q.MemberEpoch, q.StandbyTasks = 1, nil }},
		{"epoch -2", func(q *streamsRequest) { q.MemberEpoch = -2 }},
		{"epoch -3", func(q *streamsRequest) { q.MemberEpoch = -3 }},
	} {
		q := streamsJoin(g, "a", reads(t))
		c.edit(q)
		s.streams(c.what, q)
	}
	s.streams("no such group", streamsBeat(g, "a", 1))
	s.streams("leave no such group", streamsBeat(g, "a", -1))
	s.streamsDescribed("nothing was created", g, "")

	epoch := s.streams("join", streamsJoin(g, "a", reads(t)))
	s.streams("an unknown member", streamsBeat(g, "b", epoch))
	s.streams("an unknown member leaves", streamsBeat(g, "b", -1))
	s.streams("a greater epoch", streamsBeat(g, "a", epoch+1))
	s.streams("a smaller epoch", running(g, "a", epoch-1))
	s.streams("no such task", running(g, "a", epoch, 2))
	other := running(g, "a", epoch, 0)
	other.ActiveTasks[0].SubtopologyID = "9"
	s.streams("no such subtopology", other)
	s.streams("another topology", streamsJoin(g, "b", reads(t, "other")))
	newer := streamsJoin(g, "b", reads(t))
	newer.Topology.Epoch = 2
	s.streams("a newer topology", newer)
	s.streamsDescribed("nothing has changed", g)
	s.streamsRecords(g)
}

func streamsTopologies(s *session) {
	two, three := s.topic("two"), s.topic("three")
	s.create(two, 2)
	s.create(three, 3)
	g, r, q, log := s.streamsGroup("g"), s.topic("r"), s.topic("q"), s.topic("log")
	internal := func(name string, partitions int32) []kmsg.TopicInfo {
		return []kmsg.TopicInfo{{Topic: name, NumPartitions: partitions}}
	}
	try := func(what string, parts ...subtopology) {
		if s.streams(what, streamsJoin(g, "a", parts...)) > 0 {
			s.ask(streamsBeat(g, "a", -1), 0)
			s.ask(deleteGroups(g), 2)
		}
	}
	writer := subtopology{SubtopologyID: "0", SourceTopics: []string{two}, RepartitionSinkTopics: []string{r}}
	try("no subtopologies")
	try("Kafka's own topics", reads("__consumer_offsets", "a b", "__transaction_state"))
	try("invalid names", reads("a b", two, "."))
	try("no sources", reads())
	try("missing sources", reads("m5", two, "m4", "m3", "m2", "m1"))
	try("a changelog with a count", subtopology{SubtopologyID: "0", SourceTopics: []string{two}, StateChangelogTopics: internal(log, 2)})
	try("no writer", subtopology{SubtopologyID: "0", RepartitionSourceTopics: internal(r, 0)})
	try("a loop", subtopology{SubtopologyID: "0", RepartitionSourceTopics: internal(r, 0), RepartitionSinkTopics: []string{r}})
	try("sources differ", subtopology{
		SubtopologyID: "0", SourceTopics: []string{two, three}, CopartitionGroups: []copartition{{SourceTopics: []int16{0, 1}}},
	})
	joined := subtopology{
		SubtopologyID: "1", SourceTopics: []string{three}, RepartitionSourceTopics: internal(r, 5),
		CopartitionGroups: []copartition{{SourceTopics: []int16{0}, RepartitionSourceTopics: []int16{0}}},
	}
	try("a fixed count differs", writer, joined)
	try("an existing changelog differs", subtopology{SubtopologyID: "0", SourceTopics: []string{two}, StateChangelogTopics: internal(three, 0)})

	// A foreign-key join: each side is copartitioned with what the other writes.
	writer.RepartitionSourceTopics, writer.CopartitionGroups = internal(q, 0), joined.CopartitionGroups
	joined.RepartitionSourceTopics, joined.RepartitionSinkTopics = internal(r, 0), []string{q}
	joined.StateChangelogTopics = []kmsg.TopicInfo{{
		Topic: log, ReplicationFactor: 1, Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}},
	}}
	s.hiding("StatusDetail") // Kafka lists the topics in hash order
	epoch := s.streams("a cycle", streamsJoin(g, "a", joined, writer))
	s.streamsUntil("ready", streamsBeat(g, "a", epoch))
	s.streamsDescribed("with the counts", g)
	s.note("cleanup.policy=%s", str(s.ask(describeConfigs(2, log, "cleanup.policy"), 4).(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0].Value))
	s.streams("the subtopologies in another order", streamsJoin(g, "a", writer, joined))

	g = s.streamsGroup("refused")
	refused := subtopology{SubtopologyID: "0", SourceTopics: []string{two}, StateChangelogTopics: []kmsg.TopicInfo{{
		Topic: s.topic("refused"), Configs: []kmsg.TopicInfoConfig{{Key: "no.such.key", Value: "1"}},
	}}}
	s.eventually("the failure is reported", func() bool {
		detail := s.ask(streamsJoin(g, "a", refused), 0).(*kmsg.StreamsGroupHeartbeatResponse).Status[0].StatusDetail
		if !strings.Contains(detail, "failed") {
			return false
		}
		s.note("%s", detail)
		return true
	})
	s.streamsDescribed("not ready", g)
}

// streamsScaleOut shows which of two tasks stays. One of Kafka Streams' own tests depends on that.
func streamsScaleOut(s *session) {
	t, g := s.topic("t"), s.streamsGroup("g")
	s.create(t, 2)
	s.hiding("EndpointInformationEpoch")
	a := s.streams("a joins", streamsJoin(g, "a", reads(t)))
	s.streams("a has both tasks", running(g, "a", a, 0, 1))
	s.streams("b joins", streamsJoin(g, "b", reads(t)))
	s.streamsUntil("a keeps the first task", streamsBeat(g, "a", a))
}

func streamsLife(s *session) {
	t, log, g := s.topic("t"), s.topic("log"), s.streamsGroup("g", "streams.num.standby.replicas", "1")
	s.create(t, 1)
	s.create(log, 1)
	store := subtopology{SubtopologyID: "0", SourceTopics: []string{t}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: log}}}
	s.hiding("EndpointInformationEpoch") // a counter in Kafka, a digest here
	a := s.streams("a joins", streamsJoin(g, "a", store))
	s.streams("a has its task", running(g, "a", a, 0))
	q := streamsJoin(g, "b", store)
	q.Topology.Epoch, q.RackID, q.EndpointInformationEpoch = 0, new("rack"), -1
	q.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "localhost", Port: 40_000}
	q.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "1"}}
	res := s.do("b joins with an older topology and an endpoint", q, 1).(*kmsg.StreamsGroupHeartbeatResponse)
	b := res.MemberEpoch
	q = streamsBeat(g, "b", b)
	q.EndpointInformationEpoch = res.EndpointInformationEpoch
	s.streams("b knows the endpoints", q)
	s.hiding("PartitionsByUserEndpoint")
	s.streamsDescribed("a is behind", g)
	s.streams("a follows", streamsBeat(g, "a", a))
	s.list("stable", listGroups([]string{"stable"}, []string{"Streams"}), 5)

	s.configureGroup(g, "streams.num.standby.replicas", "0")
	s.streams("b has to give up its standby", streamsBeat(g, "b", b))
	s.streams("it has not said so", streamsBeat(g, "b", b))
	b = s.streams("it has", running(g, "b", b))
	s.streams("the previous epoch without tasks", streamsBeat(g, "b", b-1))
	q = streamsBeat(g, "a", -1)
	q.ShutdownApplication = true
	s.streams("a leaves and asks for a shutdown", q)
	s.list("assigning", listGroups(nil, nil), 5)
	s.streams("b takes over", streamsBeat(g, "b", b))
	s.do("not empty", deleteGroups(g), 2)
	s.streams("b leaves", streamsBeat(g, "b", -1))
	s.streamsDescribed("empty", g)

	a = s.streams("the shutdown is forgotten", streamsJoin(g, "a", store))
	s.deleteTopic(t)
	s.streamsUntil("the source is gone", streamsBeat(g, "a", a))
	s.streams("a has revoked its task", running(g, "a", a))
	s.list("not ready", listGroups([]string{"not_ready"}, nil), 5)
	s.streams("a leaves", streamsBeat(g, "a", -1))
	s.do("delete", deleteGroups(g), 2)
	s.streamsRecords(g)
}

func streamsDelays(s *session) {
	t, g := s.topic("t"), s.streamsGroup("g", "streams.initial.rebalance.delay.ms", "15000")
	s.create(t, 1)
	s.streams("a waits", streamsJoin(g, "a", reads(t)))
	s.streams("b waits", streamsJoin(g, "b", reads(t)))
	s.streams("a still waits", streamsBeat(g, "a", 1))
	s.streamsDescribed("no targets", g)

	g = s.streamsGroup("short", "streams.initial.rebalance.delay.ms", "50", "streams.assignment.interval.ms", "15000")
	s.streams("a waits", streamsJoin(g, "a", reads(t)))
	s.streamsUntil("a gets its task", streamsBeat(g, "a", 1))
	s.streams("b joins within the interval", streamsJoin(g, "b", reads(t)))
	s.streamsRecords(g)
}

func streamsOffsets(s *session) {
	t, other, g := s.topic("t"), s.topic("other"), s.streamsGroup("g")
	s.create(t, 1)
	s.create(other, 1)
	granted := s.streams("a joins", streamsJoin(g, "a", reads(t)))
	s.ask(streamsJoin(g, "b", reads(t)), 0)
	epoch := s.streams("a keeps its task", streamsBeat(g, "a", granted))
	p := s.transactional("a")
	s.ask(p.addOffsets(g), 3)
	for _, c := range []struct {
		what   string
		member string
		epoch  int32
		topic  string
	}{
		{"the epoch", "a", epoch, t},
		{"another topic", "a", epoch, other},
		{"a later epoch", "a", epoch + 1, t},
		{"the task's epoch", "a", granted, t},
		{"before the task's epoch", "a", granted - 1, t},
		{"an old epoch and another topic", "a", granted, other},
		{"an old epoch and another's task", "b", granted, t},
		{"an unknown member", "c", epoch, t},
		{"no member", "", -1, t},
	} {
		s.do(c.what, commitOf(g, c.epoch, c.member, c.topic, 0, 5), 9)
		txn := p.commitOffset(g, c.topic, 0, 6)
		txn.MemberID, txn.Generation = c.member, c.epoch
		s.do(c.what, txn, 4)
		read := offsetsOf(g, spot{topic: c.topic})
		read.Groups[0].MemberID, read.Groups[0].MemberEpoch = &c.member, c.epoch
		s.do(c.what, read, 9)
	}
	s.do("an old version", commitOf(g, epoch, "a", t, 0, 5), 8)
	s.ask(p.end(true), 3)
	s.awaitTxn(p, "CompleteCommit")
	s.do("only what is not read", deleteOffsets(g, spot{topic: other}, spot{topic: t}), 0)
	s.do("all", offsetsOf(g), 9)
	s.ask(streamsBeat(g, "a", -1), 0)
	s.ask(streamsBeat(g, "b", -1), 0)
	s.do("a tool, when the group is empty", commitOf(g, -1, "", other, 0, 7), 8)
	s.do("when the group is empty", deleteOffsets(g, spot{topic: t}), 0)
	s.do("all", offsetsOf(g), 9)
	s.do("delete", deleteGroups(g), 2)
	s.do("none", offsetsOf(g), 9)
}

func streamsTypes(s *session) {
	t, g, modern := s.topic("t"), s.streamsGroup("g"), s.consumerGroup("consumer")
	s.create(t, 1)
	refusals := func(id string) {
		s.streams("join", streamsJoin(id, "a", reads(t)))
		s.streams("heartbeat", streamsBeat(id, "a", 1))
		s.streams("leave", streamsBeat(id, "a", -1))
		s.streamsDescribed("describe", id)
	}
	s.ask(entering(modern, "a", t), 1)
	s.ask(beat(modern, "a", -1), 1)
	refusals(modern)
	id, generation := s.alone(g)
	s.ask(commitOf(g, generation, id, t, 0, 3), 8)
	refusals(g)
	s.ask(leaveGroup(g, leaver{member: id}), 5)
	s.streams("a heartbeat to an empty classic group", streamsBeat(g, "a", 1))
	s.streams("an empty classic group is converted", streamsJoin(g, "a", reads(t)))
	s.do("with its offsets", offsetsOf(g), 9)
	s.do("with a member", joinGroup(g, "a", offering("range")...), 9)
	for _, state := range []string{"with a member", "empty"} {
		s.do(state, syncGroup(g, 1, "a"), 5)
		s.do(state, heartbeat(g, 1, "a"), 4)
		s.do(state, leaveGroup(g, leaver{member: "a"}), 5)
		s.beats(state, entering(g, "a", t), 1)
		s.beats(state, beat(g, "a", -1), 1)
		s.described(state, 1, g)
		s.do(state, describeGroups(g), 6)
		s.ask(streamsBeat(g, "a", -1), 0)
	}
	s.alone(g)
	s.list("classic again", listGroups(nil, []string{"classic", "streams"}), 5)
	s.do("with its offsets", offsetsOf(g), 9)
	s.streamsRecords(g)
}

const (
	resendsTasks     = "a member that lists other tasks gets its own again, as in Kafka 4.4.1"
	deletesGroupLast = "the group's tombstone follows its topology's, as in Kafka 4.4.1"
)
