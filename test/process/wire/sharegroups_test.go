package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/groupruntime"
)

// shareGroupCases are those of the members and offsets of share groups (KIP-932).
func shareGroupCases() []testCase {
	return []testCase{
		{name: "sharegroup-errors", run: shareGroupErrors},
		{name: "sharegroup-life", run: shareGroupLife},
		{name: "sharegroup-interval", run: shareGroupInterval},
		{name: "sharegroup-types", run: shareGroupTypes, filled: true},
		{name: "sharegroup-offsets", run: shareGroupOffsets},
	}
}

// shareGroupWith returns a group id with the given share.assignment.interval.ms.
func (s *session) shareGroupWith(suffix, interval string) string {
	s.Helper()
	g := s.group(suffix)
	s.configureGroup(g, "share.assignment.interval.ms", interval)
	return g
}

func shareHeartbeat(group, member string, epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: topics}
}

// shareBeat sends a heartbeat, records the response and returns the member's epoch.
func (s *session) shareBeat(what, group, member string, epoch int32, topics ...string) int32 {
	s.Helper()
	r := s.ask(shareHeartbeat(group, member, epoch, topics...), 1).(*kmsg.ShareGroupHeartbeatResponse)
	if r.Assignment != nil {
		for _, t := range r.Assignment.TopicPartitions {
			slices.Sort(t.Partitions)
		}
		slices.SortFunc(r.Assignment.TopicPartitions, func(a, b kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition) int {
			return cmp.Compare(len(a.Partitions), len(b.Partitions))
		})
	}
	s.show(what, r)
	return r.MemberEpoch
}

// shareNews repeats a heartbeat until its epoch or assignment changes: the coordinator learns of topics with a delay.
func (s *session) shareNews(what, group, member string, epoch int32) int32 {
	s.Helper()
	var r *kmsg.ShareGroupHeartbeatResponse
	s.eventually(what, func() bool {
		r = s.ask(shareHeartbeat(group, member, epoch), 1).(*kmsg.ShareGroupHeartbeatResponse)
		return r.MemberEpoch != epoch || r.Assignment != nil
	})
	s.show(what, r)
	return r.MemberEpoch
}

func (s *session) shareDescribed(what string, groups ...string) {
	s.Helper()
	r := s.ask(&kmsg.ShareGroupDescribeRequest{GroupIDs: groups, IncludeAuthorizedOperations: true}, 1).(*kmsg.ShareGroupDescribeResponse)
	slices.SortStableFunc(r.Groups, func(a, b kmsg.ShareGroupDescribeResponseGroup) int { return cmp.Compare(a.GroupID, b.GroupID) })
	for _, g := range r.Groups {
		slices.SortFunc(g.Members, func(a, b kmsg.ShareGroupDescribeResponseGroupMember) int { return cmp.Compare(a.MemberID, b.MemberID) })
	}
	s.hiding("Assignment").show(what, r)
	delete(s.hide, "Assignment")
	for _, g := range r.Groups {
		for _, m := range g.Members {
			for _, t := range m.Assignment.TopicPartitions {
				s.note("  %s has %s %v", m.MemberID, t.Topic, slices.Sorted(slices.Values(t.Partitions)))
			}
		}
	}
}

// shareOffsetsOf asks for partitions of one topic, or without a topic for all.
func shareOffsetsOf(group, topic string, partitions ...int32) *kmsg.DescribeShareGroupOffsetsRequest {
	g := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
	if topic != "" {
		g.Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: topic, Partitions: partitions}}
	}
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{g}}
}

func (s *session) shareOffsets(what string, req *kmsg.DescribeShareGroupOffsetsRequest, version int16) {
	s.Helper()
	r := s.ask(req, version).(*kmsg.DescribeShareGroupOffsetsResponse)
	for _, g := range r.Groups {
		slices.SortFunc(g.Topics, func(a, b kmsg.DescribeShareGroupOffsetsResponseGroupTopic) int { return cmp.Compare(a.Topic, b.Topic) })
		for _, t := range g.Topics {
			slices.SortFunc(t.Partitions, func(a, b kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) int {
				return cmp.Compare(a.Partition, b.Partition)
			})
		}
	}
	s.show(what, r)
}

// awaitShareState waits until a group has state for n partitions.
func (s *session) awaitShareState(group string, n int) {
	s.Helper()
	s.eventually(group+" has its share state", func() bool {
		found := 0
		for _, t := range s.ask(shareOffsetsOf(group, ""), 0).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics {
			found += len(t.Partitions)
		}
		return found == n
	})
}

// alterShareOffsets sets partitions of a topic to one offset.
func alterShareOffsets(group, topic string, offset int64, partitions ...int32) *kmsg.AlterShareGroupOffsetsRequest {
	t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p, StartOffset: offset})
	}
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{t}}
}

func deleteShareOffsets(group string, topics ...string) *kmsg.DeleteShareGroupOffsetsRequest {
	req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, t := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: t})
	}
	return req
}

// shareRecordTypes records the types of a group's records in __consumer_offsets, negated for tombstones.
func (s *session) shareRecordTypes(group string) {
	s.Helper()
	s.note("> records of %s\n  %v", group, s.readShareRecordTypes(group))
}

// deleteSharedTopic waits until the group has written that it forgets the topic. It does not ask for the group's offsets:
// Apache Kafka 4.4.0 may never respond to that while a topic is being deleted.
func (s *session) deleteSharedTopic(group, topic string) {
	s.Helper()
	before := len(s.readShareRecordTypes(group))
	s.deleteTopic(topic)
	s.eventually(group+" has forgotten "+topic, func() bool {
		return slices.Contains(s.readShareRecordTypes(group)[before:], int(share.KindLedger))
	})
}

func (s *session) readShareRecordTypes(group string) []int {
	s.Helper()
	res := s.ask(fetch(0, 0, part{topic: groupruntime.OffsetsTopic, n: s.partitionOf(group)}), 12).(*kmsg.FetchResponse)
	id := append(binary.BigEndian.AppendUint16(nil, uint16(len(group))), group...)
	var types []int
	for raw := res.Topics[0].Partitions[0].RecordBatches; len(raw) > 0; {
		e, rest, err := batch.NextEntry(raw)
		if err != nil {
			s.Fatal(err)
		}
		for r, err := range e.Records(new(batch.Buffers)) {
			switch {
			case err != nil:
				s.Fatal(err)
			case !bytes.HasPrefix(r.Key[2:], id):
			case r.Value == nil:
				types = append(types, -int(r.Key[1]))
			case share.Kind(r.Key[1]) != share.KindTargetMember: // which targets change is up to the assignor
				types = append(types, int(r.Key[1]))
			}
		}
		raw = rest
	}
	return types
}

func shareGroupErrors(s *session) {
	g := s.shareGroupWith("g", "0")
	s.shareBeat("no group id", "", "a", 0, "t")
	s.shareBeat("blank group id", " ", "a", 0, "t")
	s.shareBeat("no member id", g, "", 0, "t")
	s.shareBeat("no ids", "", "", 0, "t")
	s.shareBeat("blank member id", g, " ", 1)
	s.shareBeat("the longest member id", g, strings.Repeat("é", 36), 1)
	s.shareBeat("a longer one", g, strings.Repeat("x", 37), 1)
	s.shareBeat("no topics", g, "a", 0)
	s.shareBeat("empty topics", g, "a", 0, []string{}...)
	s.shareBeat("epoch -2", g, "a", -2)
	q := shareHeartbeat(g, "a", 0, "t")
	q.RackID = ptr("")
	s.do("empty rack", q, 1)
	s.shareBeat("unknown group", g, "a", 1)
	s.shareBeat("leaving an unknown group", g, "a", -1)
	s.shareDescribed("unknown groups", g, "")
	epoch := s.shareBeat("a joins for a missing topic", g, "a", 0, s.topic("missing"))
	s.shareBeat("unknown member", g, "b", 1)
	s.shareBeat("unknown member leaves", g, "b", -1)
	s.shareBeat("greater epoch", g, "a", epoch+1)
	s.shareBeat("smaller epoch", g, "a", epoch-1)
	q = shareHeartbeat(g, "a", epoch)
	q.RackID = ptr("r")
	s.do("a names its rack", q, 1)
	s.shareBeat("a subscribes to nothing", g, "a", epoch, []string{}...)
	s.shareDescribed("afterwards", g)
	s.shareRecordTypes(g)
}

func shareGroupLife(s *session) {
	t, u, g := s.topic("t"), s.topic("u"), s.shareGroupWith("g", "0")
	s.naming(s.create(t, 1), s.create(u, 2))
	a := s.shareBeat("a joins", g, "a", 0, t)
	s.awaitShareState(g, 1)
	previous := a
	a = s.shareBeat("the partition is initialized", g, "a", a)
	s.shareBeat("nothing is new", g, "a", a)
	s.shareBeat("the previous epoch, after a lost response", g, "a", previous, t)
	s.shareBeat("a joins again", g, "a", 0, t)
	b := s.shareBeat("b joins", g, "b", 0, t)
	a = s.shareBeat("a shares the partition", g, "a", a)
	s.shareDescribed("two members", g)
	s.list("by type", listGroups([]string{"stable"}, []string{"Share"}), 5)
	s.do("delete with members", deleteGroups(g), 2)
	b = s.shareBeat("b changes its topic", g, "b", b, u)
	s.awaitShareState(g, 3)
	b = s.shareBeat("b gets the topic", g, "b", b)

	s.ask(morePartitions(u, 3), 3)
	b = s.shareNews("the topic has grown", g, "b", b)
	s.awaitShareState(g, 4)
	b = s.shareBeat("b gets the new partition", g, "b", b)
	s.deleteSharedTopic(g, u)
	s.shareNews("the topic is deleted", g, "b", b)

	s.shareBeat("b leaves", g, "b", -1)
	s.shareBeat("a is alone", g, "a", a)
	s.shareBeat("a leaves", g, "a", -1)
	s.shareDescribed("no members", g)
	s.do("delete", deleteGroups(g), 2)
	s.shareDescribed("deleted", g)
	s.shareRecordTypes(g)
}

func shareGroupInterval(s *session) {
	t, g := s.topic("t"), s.shareGroupWith("g", "15000")
	s.create(t, 1)
	a := s.shareBeat("a joins", g, "a", 0, t)
	s.awaitShareState(g, 1)
	s.shareBeat("the assignment waits", g, "a", a)
	s.shareBeat("and waits", g, "a", a)
	s.shareDescribed("one member", g)
	s.shareBeat("b joins", g, "b", 0, t)
	s.shareDescribed("two members", g)
	s.shareRecordTypes(g)

	g = s.shareGroupWith("deleted", "15000")
	s.ask(alterShareOffsets(g, t, 0, 0), 0)
	a = s.shareBeat("a joins another group", g, "a", 0, t)
	s.deleteSharedTopic(g, t)
	s.shareNews("a deleted topic is taken away at once", g, "a", a)
}

func shareGroupTypes(s *session) {
	t, g, offsets, modern := s.topic("t"), s.shareGroupWith("g", "0"), s.group("offsets"), s.consumerGroup("consumer")
	s.create(t, 1)
	s.ask(commitOf(offsets, -1, "", t, 0, 1), 8)
	s.ask(entering(modern, "a", t), 1)
	s.ask(beat(modern, "a", -1), 1)
	for _, other := range []string{offsets, modern} {
		s.shareBeat("join", other, "a", 0, t)
		s.shareBeat("heartbeat", other, "a", 1)
		s.shareBeat("leave", other, "a", -1)
		s.shareDescribed("describe", other)
		s.shareOffsets("all offsets", shareOffsetsOf(other, ""), 1)
		s.do("alter", alterShareOffsets(other, t, 0, 0), 0)
		s.do("delete offsets", deleteShareOffsets(other, t), 0)
	}
	s.ask(shareHeartbeat(g, "a", 0, s.topic("missing")), 1)
	for _, state := range []string{"with a member", "empty"} {
		s.do(state, joinGroup(g, "", offering("range")...), 9)
		s.do(state, syncGroup(g, 1, "a"), 5)
		s.do(state, heartbeat(g, 1, "a"), 4)
		s.do(state, leaveGroup(g, leaver{member: "a"}), 5)
		s.beats(state, entering(g, "a", t), 1)
		s.beats(state, beat(g, "a", -1), 1)
		s.described(state, 1, g)
		s.do(state, describeGroups(g), 5)
		s.do(state, describeGroups(g), 6)
		s.do(state, commitOf(g, -1, "", t, 0, 1), 8)
		s.do(state, commitOf(g, 2, "a", t, 0, 1), 9)
		s.do(state, offsetsOf(g, spot{topic: t}), 8)
		s.do(state, offsetsOf(g), 9)
		s.do(state, deleteOffsets(g, spot{topic: t}), 0)
		s.ask(shareHeartbeat(g, "a", -1), 1)
	}
}

func shareGroupOffsets(s *session) {
	t, u, missing, g := s.topic("t"), s.topic("u"), s.topic("missing"), s.shareGroupWith("g", "0")
	s.naming(s.create(t, 2), s.create(u, 1))
	s.ask(produce(-1, part{topic: t, records: plain(kv("a", "1"), kv("b", "2"), kv("c", "3"))}), 9)
	s.shareOffsets("no group id, all", shareOffsetsOf("", ""), 1)
	s.shareOffsets("unknown group, all", shareOffsetsOf(g, ""), 1)
	s.do("no group id", alterShareOffsets("", t, 1, 0), 0)
	s.do("no group id", deleteShareOffsets("", t), 0)
	s.do("unknown group", deleteShareOffsets(g, t), 0)
	s.do("unknown group, no topics", deleteShareOffsets(g), 0)
	s.do("no topics", &kmsg.AlterShareGroupOffsetsRequest{GroupID: g}, 0)
	s.shareDescribed("afterwards", g)
	s.do("the group is created", alterShareOffsets(g, t, 1, 0), 0)
	s.shareDescribed("afterwards", g)
	s.shareOffsets("unknown group", shareOffsetsOf(s.group("none"), t, 0), 1)
	s.shareOffsets("all", shareOffsetsOf(g, ""), 0)
	s.shareOffsets("all", shareOffsetsOf(g, ""), 1)
	s.shareOffsets("with and without state", shareOffsetsOf(g, t, 0, 1), 1)
	s.shareOffsets("missing topic", shareOffsetsOf(g, missing, 0), 1)
	s.do("missing topic", alterShareOffsets(g, missing, 1, 0), 0)
	s.do("missing partition", alterShareOffsets(g, t, 2, 0, 7), 0)
	s.do("beyond the end", alterShareOffsets(g, t, 10, 1), 0)
	s.shareOffsets("all", shareOffsetsOf(g, ""), 1)
	s.do("negative", alterShareOffsets(g, t, -5, 1), 0)
	s.shareOffsets("all", shareOffsetsOf(g, ""), 1)
	s.do("unset", alterShareOffsets(g, t, -1, 1), 0)
	s.shareOffsets("all", shareOffsetsOf(g, ""), 1)
	s.shareDescribed("afterwards", g)

	s.shareBeat("a joins and gets initialized partitions", g, "a", 0, t)
	s.do("with a member", alterShareOffsets(g, t, 1, 0), 0)
	s.do("with a member", deleteShareOffsets(g, t), 0)
	s.shareBeat("a leaves", g, "a", -1)
	s.do("missing topic", deleteShareOffsets(g, missing), 0)
	s.do("topic without state", deleteShareOffsets(g, u), 0)
	s.do("delete", deleteShareOffsets(g, t, u, missing), 0)
	s.shareOffsets("all", shareOffsetsOf(g, ""), 1)
	s.shareOffsets("deleted", shareOffsetsOf(g, t, 0), 1)
	s.do("again", alterShareOffsets(g, t, 1, 0), 0)
	s.do("delete the group", deleteGroups(g), 2)
	s.shareOffsets("its state is gone", shareOffsetsOf(g, t, 0), 1)
}
