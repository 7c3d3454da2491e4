package wire

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// commitSpots is a TxnOffsetCommit with one topic row for each spot.
func (p *producerOf) commitSpots(group string, spots ...spot) *kmsg.TxnOffsetCommitRequest {
	req := p.commitOffset(group, "", 0, 0)
	req.Topics = nil
	for _, x := range spots {
		row := p.commitOffset(group, x.topic, x.n, x.offset).Topics[0]
		row.TopicID = x.id
		req.Topics = append(req.Topics, row)
	}
	return req
}

// commitTxn commits a transaction and moves the producer to its next epoch.
func (s *session) commitTxn(p *producerOf) {
	s.Helper()
	s.do("end", p.end(true), 5)
	s.awaitTxn(p, "CompleteCommit")
	p.epoch++
}

func txnOffsetTopicIDs(s *session) {
	t, u, g := s.topic("t"), s.topic("u"), s.group("g")
	id, uid := s.create(t, 2), s.create(u, 1)
	s.naming(id, uid)
	p := s.transactional("a")
	s.do("an unknown id", p.commitSpots(g, spot{id: [16]byte{1}}), 6)
	s.do("no id", p.commitSpots(g, spot{}), 6)
	s.do("no topics", p.commitSpots(g), 6)
	s.do("nothing was added", describeTxns(p.txn), 0)
	s.do("commit", p.commitSpots(g, spot{id: id, offset: 5}, spot{id: uid, offset: 6}), 6)
	s.do("known and unknown", p.commitSpots(g,
		spot{id: id, n: 1, offset: 7}, spot{id: [16]byte{1}}, spot{id: [16]byte{2}}, spot{id: uid, n: 9}, spot{id: id, n: 9}), 6)
	s.do("one topic twice", p.commitSpots(g, spot{id: id, offset: 5}, spot{id: id, n: 1, offset: 7}), 6)
	s.do("an old epoch", p.bumped(-1).commitSpots(g, spot{id: id}, spot{id: uid}), 6)
	s.do("no group", p.commitSpots("", spot{id: id}, spot{id: uid}), 6)
	s.commitTxn(p)
	s.do("by name", p.commitSpots(g, spot{topic: t, offset: 8}), 5)
	s.commitTxn(p)
	s.hiding("batch").groupRecords(s.partitionOf(g), g)

	s.do("before the topic is deleted", p.commitSpots(g, spot{id: uid, offset: 9}), 6)
	s.deleteTopic(u)
	next := s.create(u, 1)
	s.do("the id of the deleted topic", p.commitSpots(g, spot{id: uid, offset: 10}), 6)
	s.commitTxn(p)
	s.do("the new topic has no offset", offsetsOf(g, spot{id: next}), 10)
	s.do("the id of the new topic", p.commitSpots(g, spot{id: next, offset: 11}), 6)
	s.commitTxn(p)
	s.do("the new topic", offsetsOf(g, spot{id: next}), 10)
}

// txnOffsetMembers compares the errors of v5 and v6 for each type of group.
func txnOffsetMembers(s *session) {
	t := s.topic("t")
	id := s.create(t, 1)
	p := s.transactional("a")
	commit := func(what, group, member string, epoch int32) {
		req := p.commitSpots(group, spot{topic: t, id: id, offset: 1})
		req.MemberID, req.Generation = member, epoch
		line := what + ":"
		for _, v := range []int16{5, 6} {
			line += fmt.Sprintf(" v%d error %d", v, s.ask(req, v).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
		}
		s.note("%s", line)
	}
	members := func(kind, group, member string, epoch int32) {
		commit(kind+", its epoch", group, member, epoch)
		commit(kind+", a later epoch", group, member, epoch+1)
		commit(kind+", an earlier epoch", group, member, epoch-1)
		commit(kind+", an unknown member", group, "x", epoch)
		commit(kind+", no member", group, "", -1)
	}
	commit("no group", s.group("none"), "m", 1)

	classic := s.group("classic")
	member, generation := s.alone(classic)
	members("classic", classic, member, generation)

	consumer := s.consumerGroup("consumer")
	members("consumer", consumer, "a", s.ask(entering(consumer, "a", t), 1).(*kmsg.ConsumerGroupHeartbeatResponse).MemberEpoch)
	old, generation := s.newMember(joinGroup(consumer, "", protocol{"range", subscription(t)}), 9)
	members("classic member of a consumer group", consumer, old, generation)

	streams := s.streamsGroup("streams")
	members("streams", streams, "a", s.ask(streamsJoin(streams, "a", reads(t)), 0).(*kmsg.StreamsGroupHeartbeatResponse).MemberEpoch)

	share := s.group("share")
	s.ask(shareHeartbeat(share, "a", 0, t), 1)
	commit("share, a member", share, "a", 1)
	commit("share, no member", share, "", -1)
	s.ask(p.end(false), 5)
	s.ask(shareHeartbeat(share, "a", -1), 1)
}

func txnOffsetsDenied(s *session) {
	t, u, g := s.topic("t"), s.topic("u"), s.group("g")
	id, uid := s.create(t, 1), s.create(u, 1)
	p := s.transactional("a")
	requests := func(what string) {
		s.login("alice")
		for _, v := range []int16{5, 6} {
			s.do(what, p.commitSpots(g, spot{topic: t, id: id}, spot{topic: "unknown", id: [16]byte{1}}, spot{topic: u, id: uid}), v)
		}
	}
	requests("no permission")
	s.do("no permission", deleteGroups(g), 3)
	for _, grant := range [][2]string{
		{"WRITE on the transactional id", "5 3 " + p.txn + " User:alice * 4 3"},
		{"READ on the group", "3 3 " + g + " User:alice * 3 3"},
		{"READ on the first topic", "2 3 " + t + " User:alice * 3 3"},
	} {
		s.login("admin").ask(createACLs(grant[1]), 3)
		s.awaitApplied()
		requests(grant[0])
	}
	s.login("admin").ask(p.end(false), 5)
	s.clearACLs()
}

// deleteGroupsMessages shows which failures of DeleteGroups have a message.
func deleteGroupsMessages(s *session) {
	t := s.topic("t")
	s.create(t, 1)
	consumer, streams, share := s.consumerGroup("consumer"), s.streamsGroup("streams"), s.group("share")
	s.ask(entering(consumer, "a", t), 1)
	s.ask(streamsJoin(streams, "a", reads(t)), 0)
	s.ask(shareHeartbeat(share, "a", 0, s.topic("unknown")), 1)
	for _, g := range []string{consumer, streams, share} {
		s.do("with a member", deleteGroups(g), 3)
	}
	s.ask(beat(consumer, "a", -1), 1)
	s.ask(streamsBeat(streams, "a", -1), 0)
	s.ask(shareHeartbeat(share, "a", -1), 1)
	for _, g := range []string{consumer, streams, share} {
		s.do("empty", deleteGroups(g), 3)
	}
}
